/** `isolated.js WORKLOAD DIRECTORY SIZING`. Every process that it starts ends when it exits. */
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { Network } from "../../../tools/network/hosts/network.ts";
import { type Figure, merged } from "../../report.ts";
import { acksOne } from "./acks-one.ts";
import { distantClients } from "./distant-clients.ts";
import { distantReplicas } from "./distant-replicas.ts";
import type { NetworkWorkload } from "./network.ts";
import { returningHost } from "./returning-host.ts";
import { type Site, startKafka, startOttla } from "./site.ts";
import { thinLink } from "./thin-link.ts";
import { vanishedHost } from "./vanished-host.ts";

const WORKLOADS: Readonly<Record<NetworkWorkload, (site: Site) => Promise<Figure[]>>> = {
  "network-sdk": distantClients,
  "network-replication": distantReplicas,
  "network-thin": thinLink,
  "network-acks": acksOne,
  "network-return": returningHost,
  "network-vanish": async (site) => vanishedHost(site, await startOttla(site)),
  "network-vanish-kafka": async (site) => vanishedHost(site, await startKafka(site)),
};

const [name, directory, sizing] = process.argv.slice(2) as [NetworkWorkload, string, string];
const network = await Network.start({ directory });
const figures = await WORKLOADS[name]({ ...JSON.parse(sizing), network, directory });
writeFileSync(join(directory, "figures.json"), JSON.stringify(merged(figures)));
process.exit();
