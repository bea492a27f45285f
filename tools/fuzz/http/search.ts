/**
 * Searches for the HTTP requests that cost a broker most. Places in the requests of every route are
 * filled in a seeded order. The costliest inputs are then varied, and sent by many clients.
 */
import { Prng } from "../../../src/core/base/prng.ts";
import type { Finding } from "../cost/search.ts";
import { Target } from "../cost/target.ts";
import { ask, must } from "./client.ts";
import { LOADS } from "./loads.ts";
import { allSites, FILLS, type OpenApi, type Site } from "./sites.ts";

export interface HttpSearchOptions {
  readonly seed: number;
  /** Default: 2,000. */
  readonly inputsCount?: number;
  readonly variationsCount: number;
  /** Only the places and loads with a matching name. */
  readonly match?: RegExp | undefined;
  readonly onFinding?: (finding: Finding) => void;
}

interface Input {
  readonly site: Site;
  readonly fill: string;
  readonly bytes: number;
  readonly clientsCount: number;
}

/** Shares of a place's size. With some fill, each lies just below a limit on elements. */
const SHARES = [1, 1, 1, 0.3, 0.17, 0.11, 0.07, 0.011];
const CLIENTS_COUNTS = [8, 32];
const PARENTS_COUNT = 20;

/** Rejects if the broker dies. */
export async function searchHttpCosts(options: HttpSearchOptions): Promise<Finding[]> {
  const { inputsCount = 2_000, match = /./, onFinding, seed, variationsCount } = options;
  const chance = new Prng(seed);
  const target = await Target.start();
  const { httpPort } = target;
  const findings: Finding[] = [];
  const tried: (readonly [Input, Finding])[] = [];

  const measure = async (
    input: string,
    run: () => Promise<readonly string[]>,
  ): Promise<Finding> => {
    await target.cost();
    const outcomes = [...new Set(await run())];
    const cost = await target.cost().catch((cause) => Promise.reject(new Error(input, { cause })));
    const defects = [...target.defects.splice(0), ...outcomes.filter((each) => each === "500")];
    const finding = { input, outcomes, defects, ...cost };
    findings.push(finding);
    onFinding?.(finding);
    return finding;
  };

  const send = async (input: Input): Promise<void> => {
    const { bytes, clientsCount: length, fill, site } = input;
    const request = site.build(FILLS[fill]?.(bytes, site.item ?? "null") ?? "");
    const all = () => Array.from({ length }, async () => (await ask(httpPort, request)).outcome);
    const name = `${site.name}: ${bytes} bytes of ${fill}${length > 1 ? ` from ${length} clients` : ""}`;
    tried.push([input, await measure(name, () => Promise.all(all()))]);
  };

  try {
    const api = JSON.parse(await must(httpPort, { line: "GET /api/v1/openapi.json" })) as OpenApi;
    const body = JSON.stringify({ schema: "{}", schemaType: "JSON" });
    await must(httpPort, { line: "POST /subjects/any/versions", body });
    const sites = allSites(api).filter(({ name }) => match.test(name));
    for (let count = 0; count < inputsCount && sites.length > 0; count++) {
      const site = chance.pick(sites);
      const isList = site.item !== undefined && chance.below(2) === 0;
      const fill = isList ? "valid items" : chance.pick(Object.keys(FILLS));
      await send({
        site,
        fill,
        bytes: Math.ceil(site.mostBytes * chance.pick(SHARES)),
        clientsCount: 1,
      });
    }
    for (let count = 0; count < variationsCount && tried.length > 0; count++) {
      const alone = tried.filter(([{ clientsCount }]) => clientsCount === 1);
      const costliest = alone.sort(([, left], [, right]) => right.turnMs - left.turnMs);
      await send(varied(chance.pick(costliest.slice(0, PARENTS_COUNT))[0], chance));
    }
    for (const [index, [name, load]] of Object.entries(LOADS).entries()) {
      if (!match.test(`load ${name}`)) continue;
      const topic = {
        name: `load-${index}`,
        partitions: 1,
        configs: { "max.message.bytes": 15e6 },
      };
      await must(httpPort, { line: "POST /api/v1/topics", body: JSON.stringify(topic) });
      await measure(`load ${name}`, await load(target, topic.name));
    }
    return findings;
  } finally {
    await target.close();
  }
}

function varied(input: Input, chance: Prng): Input {
  const bytes = Math.ceil((input.bytes * (50 + chance.below(150))) / 100);
  const changes: readonly Partial<Input>[] = [
    { fill: chance.pick(Object.keys(FILLS)) },
    { bytes: Math.min(bytes, input.site.mostBytes) },
    { clientsCount: chance.pick(CLIENTS_COUNTS) },
  ];
  return { ...input, ...chance.pick(changes) };
}
