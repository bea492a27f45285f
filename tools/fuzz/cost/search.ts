/**
 * Searches for the requests that cost a broker most. Each list of each request is first grown to the
 * largest size that is not refused. The costliest shapes are then varied, and sent by many clients.
 */
import { Prng } from "../../../src/core/base/prng.ts";
import { LOADS } from "./loads.ts";
import { askGrpc, askKafka, DISCONNECTED, grpcFrame, UNKNOWN } from "./senders.ts";
import { allSites, build, FILLS, nameOf, type Shape, siteName } from "./shapes.ts";
import { type Cost, Target } from "./target.ts";

export const TURN_MS = 250;
export const MEMORY_BYTES = 1024 * 1024 * 1024;

/** Just below each limit, alone and with one element nested in each. The first is above them all. */
const COUNTS = [600_000, 249_000, 119_000, 99_000, 59_000, 49_000, 24_000, 9_900, 1_900, 240];
const CLIENTS_COUNTS = [8, 32];
/** Larger requests are sent by one client, to spare the machine. */
const ALL_CLIENTS_BYTES = 300_000_000;
const REFUSALS: ReadonlySet<string> = new Set([DISCONNECTED, "LIMIT_EXCEEDED", "status 8"]);
const PARENTS_COUNT = 20;

export interface Finding extends Cost {
  readonly input: string;
  readonly outcomes: readonly string[];
  /** Errors in the broker's log, and refusals that do not say why. */
  readonly defects: readonly string[];
}

export interface SearchOptions {
  readonly seed: number;
  /** How many lists are grown, in a seeded order. Default: all, each in every way. */
  readonly listsCount?: number;
  readonly variationsCount: number;
  /** Only the lists and loads with a matching name. */
  readonly match?: RegExp | undefined;
  readonly onFinding?: (finding: Finding) => void;
}

export function isTooCostly({ defects, peakBytes, turnMs }: Finding): boolean {
  return defects.length > 0 || turnMs >= TURN_MS || peakBytes >= MEMORY_BYTES;
}

/** Rejects if the broker dies. */
export async function searchCosts(options: SearchOptions): Promise<Finding[]> {
  const { listsCount, match = /./, onFinding, seed, variationsCount } = options;
  const chance = new Prng(seed);
  let target = await Target.start();
  const findings: Finding[] = [];
  const tried: (readonly [Shape, Finding])[] = [];

  const measure = async (
    input: string,
    run: () => Promise<readonly string[]>,
  ): Promise<Finding> => {
    await target.cost();
    const outcomes = [...new Set(await run())];
    const cost = await target.cost().catch((cause) => Promise.reject(new Error(input, { cause })));
    const defects = [...target.defects.splice(0), ...outcomes.filter((each) => each === UNKNOWN)];
    const finding = { input, outcomes, defects, ...cost };
    findings.push(finding);
    onFinding?.(finding);
    return finding;
  };

  const send = async (shape: Shape): Promise<Finding> => {
    const { listener, request } = shape.site;
    const message = build(shape, target.topicId);
    const bytes = listener === "kafka" ? message : grpcFrame(message);
    const ask = () =>
      listener === "kafka"
        ? askKafka(target.kafkaPort, bytes)
        : askGrpc(target.grpcPort, request, bytes);
    const length = bytes.length * shape.clientsCount > ALL_CLIENTS_BYTES ? 1 : shape.clientsCount;
    const finding = await measure(nameOf(shape), () => Promise.all(Array.from({ length }, ask)));
    tried.push([shape, finding]);
    return finding;
  };

  try {
    const sites = allSites().filter((site) => match.test(siteName(site)));
    const all = sites.flatMap((site) =>
      FILLS.map((fill) => ({ site, fill, order: chance.below(2 ** 30) })),
    );
    for (const { fill, site } of all
      .sort((left, right) => left.order - right.order)
      .slice(0, listsCount)) {
      const hasLongNames = chance.below(4) === 0;
      for (const count of site.path.length === 0
        ? [1]
        : COUNTS.slice(chance.below(8) === 0 ? 0 : 1)) {
        const { outcomes } = await send({ site, fill, count, hasLongNames, clientsCount: 1 });
        if (!outcomes.some((outcome) => REFUSALS.has(outcome))) break;
      }
    }
    for (let round = 0; round < variationsCount && tried.length > 0; round++) {
      const alone = tried.filter(([{ clientsCount }]) => clientsCount === 1);
      const costliest = alone.sort(([, left], [, right]) => right.turnMs - left.turnMs);
      const [parent] = chance.pick(costliest.slice(0, PARENTS_COUNT));
      await send(varied(parent, chance));
    }
    for (const [name, load] of Object.entries(LOADS)) {
      if (!match.test(`load ${name}`)) continue;
      // What one load leaves behind would be charged to the next.
      if (findings.length > 0) {
        await target.close();
        target = await Target.start();
      }
      await measure(`load ${name}`, () => load(target));
    }
    return findings;
  } finally {
    await target.close();
  }
}

function varied(shape: Shape, chance: Prng): Shape {
  const changes: readonly Partial<Shape>[] = [
    { fill: chance.pick(FILLS) },
    { hasLongNames: !shape.hasLongNames },
    { count: Math.ceil((shape.count * (50 + chance.below(150))) / 100) },
    { clientsCount: chance.pick(CLIENTS_COUNTS) },
  ];
  return { ...shape, ...chance.pick(changes) };
}
