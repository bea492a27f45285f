import { expect, it } from "vitest";
import { ACTIONS_MAX, type Recording, type Verb } from "../../playground/recording.ts";
import { type Command, Player, type View } from "../../playground/run/player.ts";
import { Prng } from "../../src/core/base/prng.ts";

const SEED = Number(process.env["SEED"] ?? 1);
const player = new Player();

/** Continues a replay to its goal, as the page does. */
async function handle(command: Command): Promise<View> {
  const view = await player.handle(command);
  return view.isSeeking ? await tick(0) : view;
}

const tick = (ms: number) => handle({ type: "tick", ms });
const act = (verb: Verb, argument = "") => handle({ type: "act", verb, argument });
const open = (recording: Partial<Recording> = {}) =>
  handle({ type: "open", recording: { lesson: "sandbox", seed: SEED, actions: [], ...recording } });

it("loses no record under random controls, and replays them", async () => {
  const prng = new Prng(SEED);
  const ids = ["1", "2", "3"];
  await open();
  for (let index = 0; index < 12; index++) {
    await act(
      prng.pick<Verb>(["kill", "unplug", "cut", "start", "start", "reconnect"]),
      prng.pick(ids),
    );
    if (prng.chance(1, 3)) await act(prng.pick<Verb>(["join", "leave"]));
    await (prng.chance(1, 4) ? handle({ type: "step" }) : tick(prng.between(0, 1000)));
  }
  for (const id of ids) {
    await act("start", id);
    await act("reconnect", id);
  }
  let view = await act("traffic", "off");
  while ((view.totals.waiting || view.totals.acknowledged) && !view.isFull) {
    // A consumer that starts during an outage may give up.
    if (view.group.members.length === 0) await act("join");
    view = await tick(500);
  }
  expect(Object.keys(view.totals).filter((fate) => fate !== "failed")).toEqual(["read"]);
  const { lines, recording, totals } = view;
  expect(await open(recording)).toMatchObject({ lines, recording, totals, hasDiverged: false });
});

it("keeps later actions after a rewind, until the user acts", async () => {
  await open();
  const early = await tick(200);
  await tick(200);
  await act("kill", "1");
  const late = await tick(200);
  expect((await handle({ type: "seek", timeMs: 200 })).recording).toEqual(early.recording);
  expect((await tick(400)).recording).toEqual(late.recording);
  await handle({ type: "seek", timeMs: 200 });
  expect((await act("kill", "2")).endMs).toBe(200);
  expect((await tick(400)).brokers.map(({ stop }) => stop)).toEqual([
    undefined,
    "Killed",
    undefined,
  ]);
});

it("holds a lesson between its steps, and undoes a step", async () => {
  await open({ lesson: "cut-off-leader" });
  await act("next");
  const { frame, outcomes, recording, timeMs } = await tick(60_000);
  expect(frame.rows[0]?.replicas.map(({ role }) => role)).toEqual([
    "stale leader",
    "leader",
    "follower",
  ]);
  await act("kill", "2");
  expect(await tick(1_000)).toMatchObject({ recording, timeMs });
  await act("next");
  expect((await tick(60_000)).outcomes).toHaveLength(2);
  expect(await handle({ type: "undo" })).toMatchObject({ outcomes, recording, timeMs });
});

it("steps from one visible change to the next", async () => {
  await open({ lesson: "replication" });
  await act("next");
  const { frame } = await handle({ type: "step" });
  expect(frame.rows[0]?.replicas.map(({ end }) => end)).toEqual([4, 3, 3]);
});

it("notices a recording that was changed", async () => {
  await open();
  const { recording } = await act("send", "a");
  const actions = recording.actions.map((action) => ({ ...action, argument: "b" }));
  expect((await open({ ...recording, actions })).hasDiverged).toBe(true);
});

it("takes no more actions than a link may hold", async () => {
  let view = await open();
  for (let index = 0; index <= ACTIONS_MAX; index++) view = await act("acks", "1");
  expect(view.isFull).toBe(true);
  expect(view.recording.actions).toHaveLength(ACTIONS_MAX);
});
