/** Compares the two clusters' broker settings in a dry run. It copies none of them. */
import { OttlaError, toOttlaError } from "../../core/model/errors.ts";
import type { BrokerId } from "../../core/model/ids.ts";
import type { Companion } from "../context.ts";
import type { PromotionCompanion } from "../promote.ts";
import { sourceError } from "../source/core/responses.ts";
import type { MirrorSource } from "../source/source.ts";
import { type BrokerSettings, compareBrokers } from "./core/differences.ts";

const BROKER_RESOURCE = 4;

export interface Brokers {
  list(): Promise<readonly BrokerId[]>;
  settings(broker: BrokerId): Promise<BrokerSettings>;
}

export function brokerComparison(
  source: MirrorSource,
  target: Brokers,
): Companion & PromotionCompanion {
  const nothing = async () => ({ count: 0, warnings: [] });
  return {
    noun: "compared broker setting",
    needsNoTopic: true,
    follow: nothing,
    finish: nothing,
    async check() {
      const failures = new Set<string>();
      const read = async (side: string, brokers: Brokers): Promise<BrokerSettings[]> => {
        const skip = (thrown: unknown): never[] => {
          failures.add(
            `broker settings of ${side} were not compared: ${toOttlaError(thrown).message}`,
          );
          return [];
        };
        const ids = await brokers.list().catch(skip);
        return (await Promise.all(ids.map((id) => brokers.settings(id).catch(skip)))).flat();
      };
      const there = await read("the source", brokersOf(source));
      const here = await read("this cluster", target);
      const { count, warnings } = compareBrokers(here.length > 0 ? there : [], here);
      return { count, warnings: [...failures, ...warnings] };
    },
  };
}

function brokersOf(source: MirrorSource): Brokers {
  return {
    list: async () => (await source.describe([])).brokers,
    async settings(broker) {
      const { results } = await source.ask(broker, "DescribeConfigs", () => ({
        resources: [
          { resourceType: BROKER_RESOURCE, resourceName: `${broker}`, configurationKeys: null },
        ],
      }));
      const failed = results.find(({ errorCode }) => errorCode !== 0);
      if (failed !== undefined) {
        const { code, message } = sourceError(
          failed.errorCode,
          "list them",
          "DescribeConfigs on the cluster",
        );
        throw new OttlaError(code, message);
      }
      const entries = results.flatMap(({ configs }) => configs);
      return new Map(
        entries.map(({ isSensitive, name, value }) => [name, isSensitive ? null : (value ?? "")]),
      );
    },
  };
}
