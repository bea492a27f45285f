/** What the scenarios do to the cluster that `kube` has started, through kubectl and Helm. */
import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { once } from "node:events";
import { readdirSync, readFileSync } from "node:fs";
import { type ConnectionOptions, connect } from "node:tls";
import { promisify } from "node:util";
import { RELEASES } from "../../test/release/builds.ts";
import { until } from "../chaos/waiting.ts";

export const LATEST = RELEASES.at(-1) as (typeof RELEASES)[number];
export const BROKERS = "--selector=app.kubernetes.io/name=ottla";
const COMMAND_MS = 400_000;
const WAIT_MS = 150_000;

export interface Scene {
  /** For files that the scenario makes. */
  readonly directory: string;
  /** Reports the outcome. A failed step fails the run, but the following steps still run. */
  step(name: string, run: () => Promise<unknown>): Promise<void>;
}

/** Splits the command at spaces. Resolves to its output. */
export async function run(command: string, input = ""): Promise<string> {
  const [program = "", ...words] = command.split(" ");
  const running = promisify(execFile)(program, words, { timeout: COMMAND_MS, maxBuffer: 2 ** 26 });
  running.child.stdin?.on("error", () => undefined).end(input);
  return (await running).stdout.trim();
}

/** Installs the chart, or upgrades it and keeps the earlier values. */
export function helm(values: object, flags = "--reuse-values"): Promise<string> {
  return run(
    `helm upgrade --install ottla deploy/helm/ottla --wait --timeout=240s --values=- ${flags}`,
    JSON.stringify({ image: { tag: "latest" }, ...values }),
  );
}

export async function eventually(what: string, condition: () => Promise<boolean>): Promise<void> {
  assert(await until(condition, { timeoutMs: WAIT_MS, periodMs: 1_000 }), `never true: ${what}`);
}

export function apply(object: object): Promise<string> {
  return run("kubectl apply -f -", JSON.stringify(object));
}

/** `query` is a kind, with an optional selector. */
export async function objects<Item>(query: string): Promise<readonly Item[]> {
  return JSON.parse(await run(`kubectl get ${query} -o json`)).items;
}

/** Waits until a TLS listener has a certificate for this name. */
export function serves(servername: string, listener: ConnectionOptions): Promise<void> {
  return eventually(`${listener.host}:${listener.port} serves ${servername}`, async () => {
    const socket = connect({ ...listener, servername });
    const signal = AbortSignal.timeout(10_000);
    await once(socket, "secureConnect", { signal }).finally(() => socket.destroy());
    return true;
  });
}

export function rolledOut(): Promise<string> {
  return run("kubectl rollout status statefulset/ottla --timeout=240s");
}

/** Applies a manifest of the latest release, with that release's image. */
export async function applyReleased(name: string): Promise<void> {
  const text = await run(`git show ${LATEST.commit}:deploy/kubernetes/${name}`);
  await run("kubectl apply -f -", text.replace("ottla:latest", `ottla:${LATEST.version}`));
  await rolledOut();
}

/** A line for each broker's pod, which changes if the pod is replaced or a container restarts. */
export async function incarnations(): Promise<readonly string[]> {
  const columns = "a:.metadata.name,b:.metadata.uid,c:.status.containerStatuses[*].restartCount";
  const table = await run(`kubectl get pods ${BROKERS} --no-headers -o custom-columns=${columns}`);
  return table.replace(/ +/g, " ").split("\n");
}

export async function secret(name: string, key: string): Promise<string> {
  const { data } = JSON.parse(await run(`kubectl get secret ${name} -o json`));
  return Buffer.from(data[key], "base64").toString();
}

/** Asks for an eviction without carrying it out. */
export async function mayEvict(name: string): Promise<boolean> {
  const eviction = { apiVersion: "policy/v1", kind: "Eviction", metadata: { name } };
  const path = `/api/v1/namespaces/default/pods/${name}/eviction?dryRun=All`;
  try {
    await run(`kubectl create --raw ${path} -f -`, JSON.stringify(eviction));
    return true;
  } catch (thrown) {
    if (String(thrown).includes("disruption budget")) return false;
    throw thrown;
  }
}

/** Signals the processes of the pod's container. Kubernetes itself always sends SIGTERM first. */
export async function kill(pod: string, signal = "SIGKILL"): Promise<void> {
  const url = await run(
    `kubectl get pod ${pod} -o jsonpath={.status.containerStatuses[0].containerID}`,
  );
  const id = /^containerd:\/\/([0-9a-f]{64})$/.exec(url)?.[1];
  assert(id, `${pod} has no container`);
  const isInside = (pid: string): boolean => {
    try {
      return readFileSync(`/proc/${pid}/cgroup`, "utf8").includes(id);
    } catch {
      return false;
    }
  };
  const pids = readdirSync("/proc").filter((name) => /^\d+$/.test(name) && isInside(name));
  assert(pids.length > 0, `${pod} has no process`);
  for (const pid of pids) process.kill(Number(pid), signal);
}

/** Removes everything that a scenario has made. */
export async function reset(): Promise<void> {
  await run("helm uninstall ottla old --ignore-not-found");
  await run("kubectl delete --ignore-not-found -f deploy/kubernetes/ottla.yaml");
  await run("kubectl delete jobs,pods,secrets --all --grace-period=1");
  await run("kubectl delete persistentvolumeclaims --all");
}

export async function diagnosis(): Promise<string> {
  const commands = [
    "kubectl get pods,poddisruptionbudgets -o wide",
    "kubectl get events --field-selector=type=Warning,reason!=Unhealthy,reason!=CgroupV1",
    "kubectl logs --selector=app.kubernetes.io/name --all-containers --prefix --tail=6 --ignore-errors",
  ];
  return (await Promise.all(commands.map((each) => run(each).catch(String)))).join("\n");
}
