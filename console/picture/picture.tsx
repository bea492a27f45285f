/** Draws a frame: brokers or machines as columns, replicas as strips, and clients at the sides. */
import type { VNode } from "preact";
import { compact, count, number, printable, shownId, UNKNOWN } from "../lib/format.ts";
import { groupHref } from "../lib/router.ts";
import { Icon } from "../ui/icon.tsx";
import { Badge } from "../ui/status.tsx";
import { type Frame, type ReplicaFrame, type RowFrame, STRIP_COUNT } from "./frame.ts";
import { isDown, type Layout, layoutOf, type Node } from "./layout.ts";
import { MachineHead, statusOf } from "./machine.tsx";

/** From this offset on, the figures do not fit beside the role. */
const LONG_OFFSET = 9990;
const ROLES = {
  leader: "Leader",
  follower: "Follower",
  "out of sync": "Out of sync",
  "stale leader": "Stale leader",
  offline: "Offline",
  refused: "Refused",
} as const;

export function Picture(props: {
  frame: Frame;
  controllerId?: number | null | undefined;
  /** The nodes as the rest of the page shows them. Their states replace those of the frame. */
  nodes?: readonly Node[] | undefined;
  /** Keeps the states of the frame. */
  isPaused?: boolean;
  /** Replaces "None" for a partition whose consumers may be unknown. */
  noConsumer?: VNode | undefined;
  /** Adds content at the foot of each broker. */
  footOf?: ((brokerId: number) => VNode) | undefined;
}): VNode {
  const { controllerId, footOf, frame } = props;
  const { group, rows, topic } = frame;
  const nodes = new Map(props.nodes?.map((node) => [node.id, node]));
  for (const { answered, id, refusal, state } of frame.brokers) {
    if (nodes.has(id) && !props.isPaused) continue;
    const own = answered || refusal || state === "fenced" ? state : "silent";
    nodes.set(id, { ...nodes.get(id), id, refusal, state: own });
  }
  const layout = layoutOf([...nodes.values()]);
  const { above, columns, kind } = layout;
  return (
    <>
      {above.length > 0 && (
        <ul class="picture-machines" aria-label="Machines">
          {above.map((machine) => (
            <li key={machine.name} data-down={isAllDown(machine.nodes)}>
              <MachineHead machine={machine} controllerId={controllerId} />
            </li>
          ))}
        </ul>
      )}
      {/* biome-ignore lint/a11y/noNoninteractiveTabindex: a wide picture must scroll by keyboard */}
      <section class="picture" aria-label={`Replicas of ${topic}`} tabIndex={0}>
        <table data-columns={kind} style={{ "--columns": columns.length }}>
          <thead>
            <tr>
              <th scope="col" class="picture-producers">
                Producers
              </th>
              <th scope="col" class="picture-partition">
                Partition
              </th>
              {columns.map(({ brokers, machine }, index) => (
                <th key={index} scope="col" class="picture-broker" data-down={isAllDown(brokers)}>
                  {kind === "broker" && (
                    <BrokerHead broker={brokers[0] as Node} controllerId={controllerId} />
                  )}
                  {machine && <MachineHead machine={machine} controllerId={controllerId} />}
                  {kind === "cluster" && <div class="picture-name">Replicas</div>}
                </th>
              ))}
              <th scope="col" class="picture-consumers">
                Consumers
                {group && group.state !== "Dead" && (
                  <a href={groupHref(group.groupId)}>{shownId(group.groupId)}</a>
                )}
              </th>
            </tr>
          </thead>
          <tbody>
            {rows.map((row) => (
              <Row key={row.partition} row={row} layout={layout} noConsumer={props.noConsumer} />
            ))}
            {footOf && (
              <tr>
                <td class="picture-producers" />
                <td />
                {columns.map(({ brokers }, index) => (
                  <td key={index} class="picture-broker" data-down={isAllDown(brokers)}>
                    {brokers.map(({ id }) => footOf(id))}
                  </td>
                ))}
                <td class="picture-consumers" />
              </tr>
            )}
          </tbody>
        </table>
      </section>
      <ul class="picture-legend">
        <li>
          <i data-record="committed" /> Committed record
        </li>
        <li>
          <i data-record="pending" /> Not yet known to be committed
        </li>
        <li>
          <i class="picture-mark" /> High watermark (HW)
        </li>
        <li class="picture-digits">Cells show the last two digits of an offset</li>
        <li>end: the next offset</li>
        <li>ISR: in-sync replicas</li>
      </ul>
    </>
  );
}

function isAllDown(nodes: readonly Node[]): boolean {
  return nodes.length > 0 && nodes.every(isDown);
}

function BrokerHead(props: { broker: Node; controllerId: number | null | undefined }): VNode {
  const { broker } = props;
  const [tone = "neutral", status] = statusOf(broker, props.controllerId) ?? [];
  return (
    <div class="picture-name" title={broker.refusal?.message}>
      <Icon name={isDown(broker) ? "bad" : "brokers"} />
      <span class="picture-id">Broker {broker.id}</span>
      {status && <Badge tone={tone}>{status}</Badge>}
    </div>
  );
}

function Row(props: { row: RowFrame; layout: Layout; noConsumer: VNode | undefined }): VNode {
  const { layout, row } = props;
  const { consumer, isr, leader, leaderEpoch, partition, rate, replicas, traced } = row;
  // The metadata names a dead broker as a leader, and in the ISR, until the broker is fenced.
  const downIds = layout.columns
    .flatMap(({ brokers }) => brokers.filter(isDown))
    .map(({ id }) => id);
  const isOffline = leader === null || downIds.includes(leader);
  const isShort =
    isOffline || isr.length < replicas.length || isr.some((id) => downIds.includes(id));
  const outage = leader === null ? "No leader" : "Leader down";
  const written = rate === null ? UNKNOWN : `${compact(rate < 10 ? rate : Math.round(rate))}/s`;
  return (
    <tr>
      <td class="picture-producers">
        <div class="picture-flow" data-active={Boolean(rate) || traced !== undefined}>
          {traced?.producer ?? (rate === 0 ? "Idle" : written)}
        </div>
      </td>
      <th scope="row" class="picture-partition">
        <div>
          <strong>{partition}</strong>
          <span>
            <span>epoch {leaderEpoch}</span>
            <span class={isShort ? "toned" : ""} data-tone={isOffline ? "bad" : "warn"}>
              {isOffline ? outage : `ISR ${isr.toSorted((a, b) => a - b).join(" ")}`}
            </span>
          </span>
        </div>
      </th>
      {layout.columns.map(({ brokers }, index) => (
        <td key={index} class="picture-broker" data-down={isAllDown(brokers)}>
          <div class="picture-replicas">
            {brokers.map((broker) => {
              const replica = replicas.find(({ brokerId }) => brokerId === broker.id);
              const place = placeOf(broker, brokers);
              return replica && <Replica key={broker.id} {...{ broker, place, replica, row }} />;
            })}
          </div>
        </td>
      ))}
      <td class="picture-consumers">
        {consumer.clientId === null && consumer.lag === null ? (
          (props.noConsumer ?? <span class="soft">None</span>)
        ) : (
          <div class="picture-consumer">
            <div class="picture-flow" data-active={consumer.clientId !== null && Boolean(rate)} />
            <span>
              <strong>
                {consumer.clientId === null ? "Unassigned" : shownId(consumer.clientId)}
              </strong>
              {consumer.lag !== null && <span class="soft">lag {number(consumer.lag)}</span>}
            </span>
          </div>
        )}
      </td>
    </tr>
  );
}

/** Names as much of a broker's place as the head of its column leaves open. */
function placeOf({ id, machine }: Node, column: readonly Node[]): VNode | undefined {
  if (column.length === 1) return undefined;
  const name = column.some((each) => each.machine !== machine) && machine && printable(machine);
  return (
    <p title={name || undefined}>
      <b>Broker {id}</b>
      {name && <span class="wide-only"> · {name}</span>}
    </p>
  );
}

function Replica(props: {
  replica: ReplicaFrame;
  row: RowFrame;
  broker: Node;
  place: VNode | undefined;
}): VNode {
  const { broker, place, replica, row } = props;
  const { brokerId, end, highWatermark, role, start } = replica;
  const { first, traced } = row;
  const offsets = Array.from({ length: STRIP_COUNT }, (_, index) => first + index);
  const stateOf = (offset: number): string => {
    if (end === null || offset >= end || offset < start) return "none";
    return offset < (highWatermark ?? traced?.offset ?? 0) ? "committed" : "pending";
  };
  const behind = end !== null && end < first ? first + STRIP_COUNT - 1 - end : 0;
  const absence = broker.refusal ? "refused" : "offline";
  const shown = end === null ? absence : role;
  return (
    <div
      class="picture-replica"
      data-role={shown}
      data-long={first >= LONG_OFFSET}
      data-current={traced?.brokerId === brokerId}
    >
      {place}
      <div class="picture-role">
        <strong>{ROLES[shown]}</strong>
        {end !== null && (
          <span>
            {highWatermark !== null && <span>HW {number(highWatermark)}</span>}
            {highWatermark !== null && <span class="wide-only"> · </span>}
            <span>end {number(end)}</span>
          </span>
        )}
      </div>
      <div class="picture-strip" aria-hidden="true">
        {offsets.map((offset) => (
          <i
            key={offset}
            data-record={stateOf(offset)}
            data-traced={offset === traced?.offset}
            data-offset={offset < 100 ? offset : String(offset).slice(-2)}
          />
        ))}
        {highWatermark !== null && highWatermark >= first && (
          <b
            class="picture-mark"
            style={{ "--at": Math.min(1, (highWatermark - first) / STRIP_COUNT) }}
          />
        )}
        {behind > 0 && <em>{count(behind, "record")} behind</em>}
      </div>
    </div>
  );
}

export function LiveBadge({ isLive }: { isLive: boolean }): VNode {
  return (
    <Badge tone={isLive ? "good" : "warn"} dot>
      {isLive ? "Live" : "Reconnecting"}
    </Badge>
  );
}
