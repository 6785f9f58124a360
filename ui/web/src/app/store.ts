// A minimal store for useSyncExternalStore.
export type Store<T> = { get: () => T; set: (patch: Partial<T>) => void; subscribe: (fn: () => void) => () => void }

export function store<T extends object>(initial: T): Store<T> {
  let value = initial
  const listeners = new Set<() => void>()
  return {
    get: () => value,
    set: (patch) => {
      value = { ...value, ...patch }
      for (const fn of listeners) fn()
    },
    subscribe: (fn) => {
      listeners.add(fn)
      return () => void listeners.delete(fn)
    },
  }
}
