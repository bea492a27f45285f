/** The rules of `ottla broker --processes`. */
import { afterEach, describe, expect, it, vi } from "vitest";
import type { BrokerConfig } from "../../../src/core/config/broker-config.ts";
import { parseBrokerConfig } from "../../../src/core/config/parse-broker-config.ts";
import type { BrokerProcess } from "../../../src/main/broker-process.ts";
import {
  brokerIdsOf,
  furtherBrokers,
  PROCESSES_MAX,
} from "../../../src/main/machine/core/layout.ts";
import { checkCount, checkIdIsFree } from "../../../src/main/machine/core/membership.ts";
import { combineMetrics } from "../../../src/main/machine/core/reports.ts";
import { memoryShareBytes, nodeArgumentsFor } from "../../../src/main/machine/resources.ts";
import { RestartingBroker } from "../../../src/main/restarting-broker.ts";

const GIB = 1024 ** 3;
const VOTERS = "controller.quorum.voters";

function further(count: number, settings: Record<string, string> = {}): readonly BrokerConfig[] {
  const all = {
    "node.id": "2",
    "log.dirs": "/a,/b",
    [VOTERS]: "1@one:9392,2@two:9392",
    ...settings,
  };
  return furtherBrokers(parseBrokerConfig(new Map(Object.entries(all))), count);
}

describe("a machine's brokers", () => {
  it("never share a derived id with another machine", () => {
    const ids = Array.from({ length: 2_100 }, (_, id) =>
      brokerIdsOf(id, PROCESSES_MAX).slice(1),
    ).flat();
    expect(new Set(ids).size).toBe(ids.length);
    expect(brokerIdsOf(1500, 2)).toEqual([1500, 150001]);
  });

  it("get their own directories and ports, and the voter's host", () => {
    const [, third] = further(3, {
      "metadata.log.dir": "/m",
      "process.roles": "broker,controller",
    });
    expect(third).toMatchObject({
      nodeId: 2002,
      logDirs: ["/a/processes/2002", "/b/processes/2002"],
      metadataLogDir: "/m/processes/2002",
    });
    expect(third?.advertisedListeners[0]).toMatchObject({ host: "two", port: 9094 });
    expect(parseBrokerConfig(third?.properties ?? new Map())).toEqual(third);
  });

  it("step over the adjacent ports of a file written for Kafka", () => {
    const listeners = "PLAINTEXT://:9092,CONTROLLER://:9093";
    const brokers = further(3, { listeners, "controller.listener.names": "CONTROLLER" });
    const ports = brokers.flatMap((each) => each.listeners.map(({ port }) => port));
    expect(ports).toEqual([9094, 9095, 9096, 9097]);
  });

  it.each([
    [{ "process.roles": "controller" }, "or no --processes"],
    [{ [VOTERS]: "2@two:9392,1002@two:9393" }, "only the first may vote"],
    [{ listeners: "PLAINTEXT://:65535,INTERNAL://:9392" }, "lower ports"],
    [{ "node.id": "30000000", [VOTERS]: "" }, "at most 20000000"],
  ])("are refused with %j", (settings, reason) => {
    expect(() => further(2, settings)).toThrow(reason);
  });

  it("must all be started", () => {
    checkCount(1, 3, [1, 1001]);
    expect(() => checkCount(1, 2, [1, 2001])).toThrow(/Start with --processes 3.*--id 2001/);
    expect(() => checkCount(2, 2, [1, 1001])).toThrow("but node.id is 2");
  });

  it("take over the ids of a replaced machine, but not that of another broker", () => {
    const check = (port: number): void => {
      const registered = new Map([[1002, [{ name: "PLAINTEXT", host: "old", port }]]]);
      checkIdIsFree({ registered, drained: [] }, further(2)[0] as BrokerConfig);
    };
    check(9093);
    expect(() => check(9092)).toThrow("another broker with that id, at old:9092");
  });

  it("divide the memory, unless the operator has limited the heap", () => {
    expect(() => memoryShareBytes(4, GIB)).toThrow(/1600 MiB.*1024 MiB.*at most --processes 2/);
    const shareBytes = memoryShareBytes(4, 3 * GIB);
    const flags = (env = {}) => nodeArgumentsFor(shareBytes, { env, execArgv: ["--inspect"] });
    expect(flags()).toEqual(["--max-old-space-size=384"]);
    expect(flags({ NODE_OPTIONS: "--max_old_space_size=900" })).toEqual([]);
  });

  it("report each series once, and a silent broker as down", () => {
    const text = '# HELP a A\n# TYPE a gauge\na 1\n\n# HELP b B\nb_sum{t="x {y"} 2\n';
    const lines = combineMetrics(text, [
      { instance: "h:2", text },
      { instance: "h:3", text: undefined },
    ]).split("\n");
    expect(lines.filter((line) => line.startsWith("#"))).toHaveLength(5);
    expect(lines.filter((line) => /^\w/.test(line))).toEqual([
      "a 1",
      'a{instance="h:2"} 1',
      'b_sum{t="x {y"} 2',
      'b_sum{instance="h:2",t="x {y"} 2',
      'up{instance="h:2"} 1',
      'up{instance="h:3"} 0',
    ]);
  });
});

describe("a broker that exits as soon as it is ready", () => {
  afterEach(() => vi.useRealTimers());

  it.each([
    [Number.MAX_SAFE_INTEGER, [10_000, 20_000, 30_000]],
    [0, [10_000, 10_000, 10_000, 10_000]],
  ])("backs off unless it ran for %d ms, and stays down when held", async (stableMs, expected) => {
    vi.useFakeTimers({ toFake: ["setTimeout", "clearTimeout"] });
    const delays: unknown[] = [];
    const exited = Promise.resolve({ code: 1, signal: null });
    const broker = new RestartingBroker({
      restartMs: 10_000,
      stableMs,
      spawn: () => ({ ready: Promise.resolve(), exited }) as unknown as BrokerProcess,
      mayRestart: () => true,
      onReady: vi.fn(),
      onExit: (_process, _exit, restartInMs) => delays.push(restartInMs),
      onSpawnFailure: vi.fn(),
    });
    broker.start();
    await vi.advanceTimersByTimeAsync(35_000);
    broker.hold();
    await vi.advanceTimersByTimeAsync(100_000);
    expect(delays).toEqual(expected);
  });
});
