// Line icons. They are decorative, so each needs a text label next to it.
const paths = {
  overview: 'M3 12h3l2-6 3 10 2-6 1 2h3',
  messages: 'M3 5h14v10H3zM3 6l7 5 7-5',
  analysis: 'M4 16V9M8 16V4M12 16v-5M16 16V7',
  replays: 'M4 9V8a3 3 0 0 1 3-3h9M13.5 2.5L16 5l-2.5 2.5M16 11v1a3 3 0 0 1-3 3H4M6.5 12.5L4 15l2.5 2.5',
  reconciliation: 'M3 5.5l1.5 1.5L7 4.5M3 10.5l1.5 1.5L7 9.5M10 6h7M10 11h7M3 16h14',
  review: 'M3.5 10a6.5 6.5 0 1 0 2-4.7L3.5 7M3.5 3.5V7H7M10 6.5V10l2.5 1.5',
  map: 'M3 4h5v4H3zM12 8h5v4h-5zM3 12h5v4H3zM8 6h2v8H8M10 10h2',
  topics: 'M4 5h12M4 10h12M4 15h8',
  groups:
    'M7 9a2.5 2.5 0 1 0 0-5 2.5 2.5 0 0 0 0 5zM2.5 16c0-3 2-4.5 4.5-4.5s4.5 1.5 4.5 4.5M13 9a2 2 0 1 0 0-4M14 11.5c2 .2 3.500 1.700 3.500 4.500',
  scheduled: 'M10 17a7 7 0 1 0 0-14 7 7 0 0 0 0 14zM10 6v4l3 2',
  transactions: 'M4 7h11l-3-3M16 13H5l3 3',
  dead: 'M4 4l12 12M16 4L4 16',
  clients: 'M3 4h14v9H3zM7 17h6M10 13v4',
  cluster: 'M3 4h14v5H3zM3 11h14v5H3zM6 6.500h.1M6 13.500h.1',
  alerts: 'M5 14V9a5 5 0 0 1 10 0v5l1.500 1.500h-13zM8.500 17.500h3',
  access: 'M5 9h10v8H5zM7 9V6.500a3 3 0 0 1 6 0V9M10 12v2',
  audit: 'M5 3h10v14H5zM8 7h4M8 10h4M8 13h2',
  wide: 'M8 5l5 5-5 5',
  narrow: 'M12 5l-5 5 5 5',
  copy: 'M7 7h9v9H7zM4 13V4h9',
  search: 'M9 14A5 5 0 1 0 9 4a5 5 0 0 0 0 10zM13 13l4 4',
  back: 'M12 5l-5 5 5 5',
  down: 'M5 8l5 5 5-5',
}

export type IconName = keyof typeof paths

export function Icon({ name, size = 18 }: { name: IconName; size?: number }) {
  return (
    <svg
      width={size}
      height={size}
      viewBox="0 0 20 20"
      fill="none"
      stroke="currentColor"
      strokeWidth="1.6"
      strokeLinecap="round"
      strokeLinejoin="round"
      aria-hidden="true"
    >
      <path d={paths[name]} />
    </svg>
  )
}

export function Brand() {
  return (
    <svg
      width="22"
      height="22"
      viewBox="0 0 24 24"
      fill="none"
      stroke="currentColor"
      strokeWidth="2"
      aria-hidden="true"
    >
      <path d="M12 2.500 21.500 12 12 21.500 2.500 12Z" strokeLinejoin="round" />
      <path d="M7 12h6" strokeLinecap="round" />
      <circle cx="16.200" cy="12" r="1.300" fill="currentColor" stroke="none" />
    </svg>
  )
}
