// Toast notifications, clipboard access and file downloads.
import { useSyncExternalStore } from 'react'
import { store } from './store'

const toast = store<{ text: string }>({ text: '' })
let timer: ReturnType<typeof setTimeout> | undefined

export function showToast(text: string) {
  toast.set({ text })
  clearTimeout(timer)
  timer = setTimeout(() => toast.set({ text: '' }), 2000)
}

export const useToast = () => useSyncExternalStore(toast.subscribe, toast.get).text

/**
 * Copies text and shows a toast. It falls back to execCommand because the Clipboard API is
 * unavailable over plain HTTP.
 */
export async function copy(text: string, confirmation: string) {
  try {
    await navigator.clipboard.writeText(text)
  } catch {
    const area = document.createElement('textarea')
    area.value = text
    area.style.position = 'fixed'
    area.style.opacity = '0'
    document.body.append(area)
    area.select()
    document.execCommand('copy')
    area.remove()
  }
  showToast(confirmation)
}

export function download(name: string, type: string, content: string | Blob) {
  const url = URL.createObjectURL(new Blob([content], { type }))
  const a = document.createElement('a')
  a.href = url
  a.download = name
  a.click()
  setTimeout(() => URL.revokeObjectURL(url), 1000)
}
