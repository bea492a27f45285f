/** Line icons on a grid of 24 units. They are decoration: the text beside them gives the meaning. */
import type { VNode } from "preact";

const CIRCLE = "M3 12a9 9 0 1 0 18 0a9 9 0 1 0-18 0";

const PATHS = {
  cluster: "M3 12h4l3-7 4 14 3-7h4",
  topics: "M12 3l9 5-9 5-9-5zM3 12l9 5 9-5M3 16l9 5 9-5",
  groups:
    "M5.5 8a3.5 3.5 0 1 0 7 0a3.5 3.5 0 1 0-7 0M2.5 20a6.5 5.5 0 0 1 13 0M16 4.7a3.5 3.5 0 0 1 0 6.6M18.5 15.3c1.8 1 3 2.6 3 4.7",
  queues: "M4 14h4l1.5 2.5h5L16 14h4v5a1 1 0 0 1-1 1H5a1 1 0 0 1-1-1zM6 10h12M8 6h8",
  streams: "M3 6h3c5 0 4 6 9 6h6M3 18h3c5 0 4-6 9-6M17.5 8.5L21 12l-3.5 3.5",
  connectors: "M5 6a7 3 0 1 0 14 0a7 3 0 1 0-14 0v12a7 3 0 0 0 14 0V6M5 12a7 3 0 0 0 14 0",
  schedules: `${CIRCLE}M12 7.5V12l3 2`,
  brokers:
    "M5 4h14a2 2 0 0 1 2 2v2a2 2 0 0 1-2 2H5a2 2 0 0 1-2-2V6a2 2 0 0 1 2-2M5 14h14a2 2 0 0 1 2 2v2a2 2 0 0 1-2 2H5a2 2 0 0 1-2-2v-2a2 2 0 0 1 2-2M7 7h.01M7 17h.01",
  transactions: "M4 8h15M15 4l4 4-4 4M20 16H5M9 12l-4 4 4 4",
  schemas:
    "M8.5 4H8a2 2 0 0 0-2 2v3.5A2.5 2.5 0 0 1 3.5 12 2.5 2.5 0 0 1 6 14.5V18a2 2 0 0 0 2 2h.5M15.5 4h.5a2 2 0 0 1 2 2v3.5a2.5 2.5 0 0 0 2.5 2.5 2.5 2.5 0 0 0-2.5 2.5V18a2 2 0 0 1-2 2h-.5",
  connect: "M9 3v5M15 3v5M6 8h12v4a6 6 0 0 1-12 0zM12 18v3",
  access:
    "M6 11h12a1 1 0 0 1 1 1v7a1 1 0 0 1-1 1H6a1 1 0 0 1-1-1v-7a1 1 0 0 1 1-1M8 11V8a4 4 0 0 1 8 0v3M12 15v1.5",
  user: "M8 8a4 4 0 1 0 8 0a4 4 0 1 0-8 0M5 20a7 5.5 0 0 1 14 0",
  leave: "M10 4H6a1 1 0 0 0-1 1v14a1 1 0 0 0 1 1h4M10 12h10M16 8l4 4-4 4",
  records: "M4 6h16M4 12h16M4 18h10",
  tour: `${CIRCLE}M15.5 8.5l-2 5-5 2 2-5z`,
  good: `${CIRCLE}M8.5 12.3l2.4 2.4 4.6-5`,
  warn: "M10.3 4.5L2.8 17.5A1.7 1.7 0 0 0 4.3 20h15.4a1.7 1.7 0 0 0 1.5-2.5l-7.5-13a2 2 0 0 0-3.4 0M12 9.5v4M12 16.7h.01",
  bad: `${CIRCLE}M12 7.5v5M12 16h.01`,
  info: `${CIRCLE}M12 11.5v5M12 8h.01`,
  more: "M4 7h16M4 12h16M4 17h16",
  erase: "M9 20h11M9 20l-5-5a2 2 0 0 1 0-2.8L12 4l8 8-8 8M8 8l8 8",
  plus: "M12 5v14M5 12h14",
  close: "M6 6l12 12M18 6L6 18",
  check: "M5 12.5l4.5 4.5L19 7",
  copy: "M10 8h9a1 1 0 0 1 1 1v10a1 1 0 0 1-1 1H9a1 1 0 0 1-1-1V9a1 1 0 0 1 1-1zM4 15V6a2 2 0 0 1 2-2h9",
  search: "M4 11a7 7 0 1 0 14 0a7 7 0 1 0-14 0M16 16l4.5 4.5",
  filter: "M4 5h16l-6 7.5V19l-4-2v-4.5z",
  trash: "M4 7h16M9 7V4h6v3M6 7l1 13h10l1-13M10 11v5M14 11v5",
  edit: "M4 20l1-4.5L16.5 4 20 7.5 8.5 19zM14 6.5l3.5 3.5",
  send: "M21 3L10.5 13.5M21 3l-6.5 18-4-7.5L3 9.5z",
  play: "M7 4.5v15L19 12z",
  pause: "M8.5 5v14M15.5 5v14",
  refresh: "M20 12a8 8 0 1 1-2.6-5.9L20 8.5M20 4v4.5h-4.5",
  rewind: "M4 12a8 8 0 1 0 2.6-5.9L4 8.5M4 4v4.5h4.5",
  download: "M12 4v11M7.5 11l4.5 4.5 4.5-4.5M4 20h16",
  upload: "M12 16V5M7.5 9L12 4.5 16.5 9M4 20h16",
  left: "M14.5 6l-6 6 6 6",
  right: "M9.5 6l6 6-6 6",
  sun: "M8 12a4 4 0 1 0 8 0a4 4 0 1 0-8 0M12 2.5v2M12 19.5v2M2.5 12h2M19.5 12h2M5.3 5.3l1.4 1.4M17.3 17.3l1.4 1.4M5.3 18.7l1.4-1.4M17.3 6.7l1.4-1.4",
  moon: "M20 14.5A8.5 8.5 0 1 1 9.5 4 7 7 0 0 0 20 14.5",
} as const;

export type IconName = keyof typeof PATHS;

export function Icon({ name, size = 16 }: { name: IconName; size?: number }): VNode {
  return (
    <svg
      class="icon"
      width={size}
      height={size}
      viewBox="0 0 24 24"
      fill="none"
      stroke="currentColor"
      stroke-width="1.8"
      stroke-linecap="round"
      stroke-linejoin="round"
      aria-hidden="true"
    >
      <path d={PATHS[name]} />
    </svg>
  );
}

/** Three replicas of a log, and a record that arrives at the leader. logo.svg is the same mark. */
export function Logo(): VNode {
  return (
    <svg class="icon" width="28" height="28" viewBox="0 0 32 32" aria-hidden="true">
      <rect width="32" height="32" rx="9" fill="#0b7a75" />
      <g stroke="#fff" stroke-width="3.4" stroke-linecap="round">
        <path d="M8.5 10h9" />
        <path d="M8.5 16h12" opacity=".8" />
        <path d="M8.5 22h7" opacity=".6" />
      </g>
      <circle cx="23.3" cy="10" r="2.2" fill="#ffd27a" />
    </svg>
  );
}
