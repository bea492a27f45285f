/**
 * Compose files written for Kafka's images mount a volume at those images' data directories. A broker
 * that ignored the volume would lose its data with the container. Existing data is never moved or
 * left behind.
 */
import { access, readFile } from "node:fs/promises";
import { posix } from "node:path";
import type { BrokerConfig } from "../core/config/broker-config.ts";
import type { ConfigWarning, WarnedConfig } from "../core/config/warnings.ts";
import { IN_IMAGE } from "./environment.ts";
import { formatLogDirs, pathOfLogDir } from "./log-dirs.ts";

/** `log.dirs` of deploy/image/broker.properties. */
const IMAGE_DIRECTORY = "/var/lib/ottla";
/** The data directory of each Kafka image, by the mount points that contain it. */
const KAFKA_VOLUMES: ReadonlyMap<string, string> = new Map([
  ["/var/lib/kafka/data", "/var/lib/kafka/data"],
  ["/var/lib/kafka", "/var/lib/kafka/data"],
  ["/bitnami/kafka/data", "/bitnami/kafka/data"],
  ["/bitnami/kafka", "/bitnami/kafka/data"],
  ["/bitnami", "/bitnami/kafka/data"],
]);

export interface DataHost {
  /** Whether the broker runs in Ottla's container image. */
  readonly inImage: boolean;
  /** The text of /proc/self/mountinfo; empty where there is none. */
  mountInfo(): Promise<string>;
  exists(path: string): Promise<boolean>;
}

export const thisHost: DataHost = {
  inImage: process.env[IN_IMAGE] === "true",
  mountInfo: () => readFile("/proc/self/mountinfo", "utf8").catch(() => ""),
  exists: (path) =>
    access(path).then(
      () => true,
      // A directory that cannot be read may hold data.
      (error: NodeJS.ErrnoException) => error.code !== "ENOENT" && error.code !== "ENOTDIR",
    ),
};

/** The configuration with the directories that the broker will use. */
export async function placeData(
  config: BrokerConfig,
  given: { readonly overridesLogDirs: boolean },
  host: DataHost = thisHost,
): Promise<WarnedConfig> {
  const warnings: ConfigWarning[] = [];
  const holdsData = (directory: string): Promise<boolean> => host.exists(`${directory}/meta.json`);
  let logDirs: string[] = [];
  for (const directory of config.logDirs.map(pathOfLogDir)) {
    if (/^[a-z]:[^\\/]/i.test(directory)) {
      const message =
        "a log directory has no slash after its drive letter; a properties file drops single backslashes, so write C:/data";
      warnings.push({ message, fields: { directory } });
    }
    // Version 0.1.0 reads a Latin-1 letter in the file as U+FFFD, and keeps its data under that name.
    const misread = directory.replace(/[\x80-\xff]/g, "\uFFFD");
    const keep =
      misread !== directory && (await holdsData(misread)) && !(await holdsData(directory));
    logDirs.push(keep ? misread : directory);
    if (!keep) continue;
    const message =
      "the data is in a directory with a misread name, which stays in use until renamed";
    warnings.push({ message, fields: { directory: misread, renameTo: directory } });
  }

  const mounts = new Set((await host.mountInfo()).split("\n").map((line) => line.split(" ")[4]));
  const [volume, inVolume] = [...KAFKA_VOLUMES].find(([mount]) => mounts.has(mount)) ?? [];
  if (
    inVolume !== undefined &&
    !logDirs.some((each) => `${posix.resolve(each)}/`.startsWith(`${volume}/`))
  ) {
    const isDefault = host.inImage && !given.overridesLogDirs && logDirs.join() === IMAGE_DIRECTORY;
    if (isDefault && !(await holdsData(IMAGE_DIRECTORY))) {
      logDirs = [inVolume];
      const message =
        "the broker keeps its data in the volume mounted for Kafka; set log.dirs to confirm";
      warnings.push({ message, fields: { volume, logDirs } });
    } else {
      const message =
        "a volume mounted for Kafka is unused: the data is in log.dirs; to use the volume, stop the broker, copy the data there and set log.dirs";
      warnings.push({ message, fields: { volume, logDirs } });
    }
  }

  for (const directory of logDirs) {
    if (!(await host.exists(`${directory}/meta.properties`))) continue;
    const message =
      "a log directory has files of Apache Kafka; Ottla leaves them alone and does not serve their topics";
    warnings.push({ message, fields: { directory } });
  }
  if (logDirs.join() === config.logDirs.join()) return { config, warnings };
  const properties = new Map([...config.properties, ["log.dirs", formatLogDirs(logDirs)]]);
  return { config: { ...config, logDirs, properties }, warnings };
}
