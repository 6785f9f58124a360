import react from '@vitejs/plugin-react'
import { defineConfig } from 'vite'

// `npm run dev` proxies API requests to $CONTRAIL, or by default to the node of `make run`.
const backend = process.env.CONTRAIL ?? 'http://127.0.0.1:8080'

export default defineConfig({
  plugins: [react()],
  server: { proxy: { '/api': backend, '/docs': backend } },
  // The server can move the paths in index.html below console.basePath. All other URLs must be relative.
  experimental: { renderBuiltUrl: (_, { hostType }) => ({ relative: hostType !== 'html' }) },
  build: {
    license: { fileName: 'licenses.md' },
    target: 'es2022',
    assetsInlineLimit: 0,
    chunkSizeWarningLimit: 1600,
    reportCompressedSize: true,
  },
})
