/** `ottla security`: creates and maintains the certificates and settings of a secure cluster. */

import { join, resolve } from "node:path";
import { type Command, Option } from "commander";
import { PORT_OFFSET_MAX, votersCountOf } from "../../main/local-cluster.ts";
import { formatLogDirs } from "../../main/log-dirs.ts";
import { brokerIdsOf, PROCESSES_MAX } from "../../main/machine/core/layout.ts";
import type { Issued } from "../../main/security/directory.ts";
import { readManifest } from "../../main/security/files.ts";
import { CERTIFICATE_DAYS } from "../../main/security/issuer.ts";
import {
  brokerFiles,
  clientFiles,
  resolveInstallDirectory,
  securityFiles,
} from "../../main/security/layout.ts";
import { chooseVoters } from "../../main/security/machines.ts";
import { bootstrapOf, type Manifest, placeBrokers } from "../../main/security/settings.ts";
import { integer } from "../arguments.ts";
import { paint } from "../colour.ts";
import { type OutputOptions, withOutput } from "../common.ts";
import { writeJson, writeLine } from "../output.ts";
import { adaptAdvice, ownCommand, shellWord } from "../suggestions.ts";
import {
  brokerIdOrHost,
  certificateNames,
  clientName,
  clusterId,
  host,
  hosts,
  rack,
  racks,
} from "./names.ts";
import { revoke } from "./revoke.ts";

interface Options extends OutputOptions {
  readonly directory: string;
  readonly days: number;
}

interface InitOptions extends Options {
  readonly hosts: readonly string[];
  readonly racks?: readonly string[];
  readonly processes: number;
  readonly extraHosts: readonly string[];
  readonly clusterId?: string;
  readonly installDirectory?: string;
  readonly portOffset: number;
}

const DAYS_MAX = 3_650;
const ID_MAX = 2 ** 31 - 1;
/** The file that deploy/systemd/ottla.service reads. */
const UNIT_PROPERTIES = "/etc/ottla/broker.properties";

const load = () => import("../../main/security/directory.ts");

export function registerSecurity(program: Command): void {
  const security = program
    .command("security")
    .description("create and renew the certificates and settings of a secure cluster");
  const inDirectory = (name: string, description: string, help: string): Command =>
    withOutput(security.command(name))
      .description(description)
      .option("--directory <path>", "the security directory", "security")
      .addHelpText("after", help);
  const subcommand = (name: string, description: string, help: string): Command =>
    inDirectory(name, description, help).option(
      "--days <n>",
      "validity of the certificates",
      integer(1, DAYS_MAX),
      CERTIFICATE_DAYS,
    );

  subcommand(
    "init",
    "write an authority, certificates, an administrator, and broker and client settings",
    `
No file is overwritten. Brokers that share a host get consecutive ports. The voters are on different
machines and racks where possible. With --processes, each host gets one directory and one certificate
for all of its brokers.

Examples:
  $ ottla security init --hosts a.example.com,b.example.com,c.example.com --install-directory /etc/ottla
  $ ottla security init --hosts one,two,three --racks a,b,c --processes 4
  $ ottla security init --hosts localhost,localhost,localhost`,
  )
    .requiredOption("--hosts <host,...>", "the host of broker 1, 2 and so on", hosts)
    .option("--racks <rack,...>", "the rack or zone of each host", racks)
    .option("--processes <n>", "how many brokers each host runs", integer(1, PROCESSES_MAX), 1)
    .option(
      "--extra-hosts <host,...>",
      "more names for every broker's certificate, such as a load balancer's",
      certificateNames,
      [],
    )
    .option(
      "--install-directory <path>",
      "where each broker's machine will have its broker-N directory (default: --directory)",
    )
    .option("--cluster-id <id>", "the id of an existing cluster (default: random)", clusterId)
    .option("--port-offset <n>", "added to every port", integer(0, PORT_OFFSET_MAX), 0)
    .action(init);

  subcommand(
    "renew",
    "replace the certificates and keys of all brokers, or of one client",
    `
The authority and the password stay. Brokers load the new files without a restart.

Examples:
  $ ottla security renew
  $ ottla security renew --client billing --days 90`,
  )
    .option("--client <name>", "renew this client's certificate instead", clientName)
    .addOption(
      new Option("--processes <n>", "allow this many brokers on each host from now on")
        .argParser(integer(1, PROCESSES_MAX))
        .conflicts("client"),
    )
    .action(renew);

  subcommand(
    "issue",
    "issue a client certificate",
    `
Examples:
  $ ottla security issue billing`,
  )
    .argument("<name>", "the common name; the principal is User:CN=<name>", clientName)
    .action(issue);

  subcommand(
    "add-broker",
    "write the certificate and settings of one more broker",
    `
The broker gets the settings that the other brokers have in this directory, except those that belong
to one node. If they differ, nothing is written: make them equal, or choose a broker with --like.
The client files get the new address.

Examples:
  $ ottla security add-broker d.example.com
  $ ottla security add-broker d.example.com --like 2`,
  )
    .argument("<host>", "the new broker's host", host)
    .option("--rack <rack>", "its rack, if the other brokers have racks", rack)
    .option("--like <id>", "copy the settings of this broker only", integer(1, ID_MAX))
    .action(add);

  inDirectory(
    "remove-broker",
    "remove a decommissioned broker or machine from the security directory",
    `
The broker gets no more certificates, the client files lose its address, and its id is never used
again. Decommission the broker first. The command then tells the cluster to refuse its certificate.

Examples:
  $ ottla security remove-broker c.example.com
  $ ottla security remove-broker 3`,
  )
    .argument("<broker>", "a broker's id, or a host for all of its brokers", brokerIdOrHost)
    .action(remove);
}

async function init(options: InitOptions): Promise<void> {
  const { initSecurity, issuedAt, randomClusterId } = await load();
  const directory = resolve(options.directory);
  const votersCount = votersCountOf(options.hosts.length);
  const manifest: Manifest = {
    clusterId: options.clusterId ?? randomClusterId(),
    hosts: options.hosts,
    extraHosts: options.extraHosts,
    racks: options.racks,
    processes: options.processes,
    votersCount,
    voterIds: chooseVoters(options, votersCount),
    installDirectory: resolveInstallDirectory(options.installDirectory ?? directory),
    portOffset: options.portOffset,
  };
  await initSecurity(directory, manifest, options.days);
  const brokers = placeBrokers(manifest);
  const issued = brokers.map(({ id }) => ({ id, ...issuedAt(brokerFiles(directory, id)) }));
  if (options.output === "json") {
    const { clusterId } = manifest;
    return await writeJson({ directory, clusterId, brokers: issued, ...bootstrapOf(brokers) });
  }
  const files = securityFiles(options.directory);
  await writeLine(`Wrote the authority, certificates and settings to ${options.directory}.

1. ${brokers.map(({ id }) => startStep(options.directory, manifest, id)).join("\n   ")}
2. Connect as the super user admin, whose password is in ${files.password}:
     ${paint("command", `${ownCommand()} cluster describe --profile ${profileWord(files.profile)}`)}
     ${paint("command", `kcat -F ${shellWord(files.librdkafka)} -L`)}
   Java clients and Kafka's tools take ${files.java}.
3. Keep ${files.caKey} off the brokers: it can issue a certificate for any identity.
4. ${adaptAdvice("Run ottla security renew")} before ${dayOf(issued[0] as Issued)}, when the certificates expire.`);
  if (new Set(options.hosts).size >= votersCount) return;
  await writeLine("\nThe voters share a machine. To survive the loss of one, use three machines.");
}

async function renew(
  options: Options & { readonly client?: string; readonly processes?: number },
): Promise<void> {
  const { issueClient, renewBrokers } = await load();
  const { client, days, directory } = options;
  const renewed =
    client === undefined
      ? await renewBrokers(directory, days, options.processes)
      : [await issueClient(directory, client, { days, isRenewal: true })];
  if (options.output === "json") return await writeJson({ renewed });
  for (const each of renewed) await writeLine(`Renewed ${each.directory} until ${dayOf(each)}.`);
  if (client !== undefined) return;
  await writeLine("Copy tls.crt and tls.key to each broker. It loads them without a restart.");
}

async function issue(name: string, { days, directory, output }: Options): Promise<void> {
  const issued = await (await load()).issueClient(directory, name, { days, isRenewal: false });
  const principal = `User:CN=${name}`;
  const { ca: caFile, cert: certFile, key: keyFile } = clientFiles(directory, name);
  if (output === "json")
    return await writeJson({ principal, ...issued, caFile, certFile, keyFile });
  await writeLine(`Wrote ${certFile} and ${keyFile}, valid until ${dayOf(issued)}.
The principal is ${principal}. Grant it rights with ottla acl.`);
}

async function add(
  host: string,
  options: Options & { readonly rack?: string; readonly like?: number },
): Promise<void> {
  const { days, directory, output } = options;
  const { addBroker, issuedAt } = await load();
  const notes: string[] = [];
  const id = await addBroker(directory, host, days, options.rack, {
    like: options.like,
    onNote: (text) => notes.push(text),
  });
  if (output === "json") {
    return await writeJson({ id, ...issuedAt(brokerFiles(directory, id)), notes });
  }
  await writeLine([...notes, startStep(directory, readManifest(directory), id)].join("\n"));
}

async function remove(which: number | string, options: Omit<Options, "days">): Promise<void> {
  const { processes = 1 } = readManifest(options.directory);
  const removal = (await load()).removeBrokers(options.directory, which);
  const ids = removal.removed.flatMap(({ id }) => brokerIdsOf(id, processes));
  const isRevoked = await revoke(securityFiles(options.directory).profile, ids);
  if (options.output === "json") return await writeJson({ ...removal, revoked: isRevoked });
  for (const { directory, host, id } of removal.removed)
    await writeLine(`Removed broker ${id} on ${host}. You can delete ${directory}.`);
  if (isRevoked) await writeLine("The cluster now refuses its certificate.");
  await writeLine("Erase the machine's copy of the key and of the administrator's password.");
  for (const path of removal.updatedFiles) await writeLine(`Updated the addresses in ${path}.`);
  for (const text of removal.notes) await writeLine(text);
}

function startStep(directory: string, manifest: Manifest, id: number): string {
  const [own, installed] = [brokerFiles(directory, id), brokerFiles(manifest.installDirectory, id)];
  const isHere = resolve(own.directory) === installed.directory;
  const data = isHere ? resolve("data", `broker-${id}`) : "/var/lib/ottla";
  const start = `${isHere ? ownCommand() : "ottla"} broker --config ${shellWord(installed.properties)} --set ${shellWord(`log.dirs=${formatLogDirs([data])}`)}`;
  const copy = isHere ? "" : `, after copying ${own.directory} to ${installed.directory} there`;
  const { processes = 1 } = manifest;
  const who = `${processes > 1 ? "brokers" : "broker"} ${brokerIdsOf(id, processes).join(", ")}`;
  const step = `Start ${who} on ${manifest.hosts[id - 1]}${copy}:
     ${paint("command", processes > 1 ? `${start} --processes ${processes}` : start)}`;
  if (isHere || !installed.properties.startsWith("/etc/ottla/")) return step;
  const variable = processes > 1 ? `, and set OTTLA_PROCESSES=${processes}` : "";
  return `${step}
   For the systemd unit, link ${UNIT_PROPERTIES} to that file${variable}.`;
}

/** `--profile` tells a path from a name by its separator. */
function profileWord(path: string): string {
  return shellWord(path === join(".", "ottla.json") ? `./${path}` : path);
}

function dayOf({ expires }: Pick<Issued, "expires">): string {
  return expires.slice(0, "YYYY-MM-DD".length);
}
