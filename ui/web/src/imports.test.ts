import ts from 'typescript'
import { expect, it } from 'vitest'

const sources = import.meta.glob<string>('/src/**/*.{ts,tsx}', { query: '?raw', import: 'default', eager: true })

/** Returns the source files that a file imports, including type-only imports. */
function importsOf(file: string): string[] {
  return ts
    .preProcessFile(sources[file])
    .importedFiles.filter(({ fileName }) => fileName.startsWith('.'))
    .flatMap(({ fileName }) => {
      const base = new URL(fileName, 'file://' + file).pathname.replace(/\/$/, '')
      return [`${base}.ts`, `${base}.tsx`, `${base}/index.ts`].filter((path) => path in sources)
    })
}

it('has no import cycles', () => {
  const visited = new Set<string>()
  const cycles: string[] = []
  const visit = (file: string, path: string[]) => {
    if (path.includes(file)) cycles.push([...path.slice(path.indexOf(file)), file].join(' -> '))
    if (visited.has(file)) return
    visited.add(file)
    for (const next of importsOf(file)) visit(next, [...path, file])
  }
  for (const file of Object.keys(sources)) visit(file, [])
  expect(importsOf('/src/main.tsx')).toContain('/src/app/router.tsx')
  expect(cycles).toEqual([])
})
