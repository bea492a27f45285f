/** The sections of the console. The code of each loads on its first visit. */
import type { FunctionComponent } from "preact";
import { servedBy } from "./lib/connection.ts";
import type { IconName } from "./ui/icon.tsx";

export interface Section {
  /** The first segment of the URL's path after `/console/`. */
  readonly path: string;
  readonly label: string;
  readonly icon: IconName;
  readonly load: () => Promise<FunctionComponent>;
  /** Whether the navigation lists the section. It may read signals. Default: always. */
  readonly listed?: () => boolean;
}

export const SECTIONS: readonly Section[] = [
  {
    path: "",
    label: "Cluster",
    icon: "cluster",
    load: async () => (await import("./pages/cluster/cluster.tsx")).ClusterPage,
  },
  {
    path: "topics",
    label: "Topics",
    icon: "topics",
    load: async () => (await import("./pages/topics/topics.tsx")).TopicsSection,
  },
  {
    path: "schemas",
    label: "Schemas",
    icon: "schemas",
    load: async () => (await import("./pages/schemas/schemas.tsx")).SchemasSection,
  },
  {
    path: "groups",
    label: "Groups",
    icon: "groups",
    load: async () => (await import("./pages/groups/groups.tsx")).GroupsSection,
  },
  {
    path: "queues",
    label: "Queues",
    icon: "queues",
    load: async () => (await import("./pages/queues/queues.tsx")).QueuesSection,
  },
  {
    path: "streams",
    label: "Streams",
    icon: "streams",
    load: async () => (await import("./pages/streams/applications.tsx")).StreamsSection,
  },
  {
    path: "connectors",
    label: "Connectors",
    icon: "connectors",
    load: async () => (await import("./pages/connectors.tsx")).ConnectorsPage,
  },
  {
    path: "schedules",
    label: "Schedules",
    icon: "schedules",
    load: async () => (await import("./pages/schedules.tsx")).SchedulesPage,
  },
  {
    path: "brokers",
    label: "Brokers",
    icon: "brokers",
    load: async () => (await import("./pages/cluster/brokers.tsx")).BrokersSection,
  },
  {
    path: "transactions",
    label: "Transactions",
    icon: "transactions",
    load: async () => (await import("./pages/transactions.tsx")).TransactionsPage,
  },
  {
    path: "access",
    label: "Access",
    icon: "access",
    load: async () => (await import("./pages/access/access.tsx")).AccessPage,
  },
  {
    path: "client-setup",
    label: "Client setup",
    icon: "connect",
    load: async () => (await import("./pages/client-setup/client-setup.tsx")).ClientSetupPage,
  },
  {
    path: "tour",
    label: "Tour",
    icon: "tour",
    load: async () => (await import("./pages/tour/tour.tsx")).TourPage,
    listed: () => servedBy.value?.apis.includes("tour") === true,
  },
];
