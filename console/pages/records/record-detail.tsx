/** The record that the URL's `record` parameter names, in a drawer. */
import type { VNode } from "preact";
import { useMemo, useState } from "preact/hooks";
import { get, path } from "../../lib/api.ts";
import { ottla } from "../../lib/cluster.ts";
import type { RecordPage, Topic, TopicRecord } from "../../lib/contract.ts";
import { dateTime, printable, size } from "../../lib/format.ts";
import { indentedJson, isJson, type Token } from "../../lib/json-text.ts";
import { useResource } from "../../lib/resource.ts";
import { hrefWith, param, setParams } from "../../lib/router.ts";
import { Button, Segments } from "../../ui/button.tsx";
import { Code, Command, Tokens } from "../../ui/code.tsx";
import { Dialog } from "../../ui/dialog.tsx";
import { Facts } from "../../ui/layout.tsx";
import { Loaded } from "../../ui/states.tsx";
import { Notice } from "../../ui/status.tsx";
import { REGISTRY_OPTION } from "../schemas/command.ts";
import { subjectHref, TYPE_NAMES } from "../schemas/names.ts";
import { takesWrites } from "../topics/mirror.tsx";
import {
  base64Of,
  bytesOf,
  headerValue,
  hexDump,
  type Payload,
  recordKey,
  recordValue,
} from "./payload.ts";
import { Preview, recordId } from "./record-table.tsx";
import { letterKind, SendAgain } from "./send-again.tsx";

/** Longer JSON is indented without colours, which would take an element per token. */
const COLOURED_LENGTH = 50_000;

type View = "Decoded" | "JSON" | "Text" | "Hex" | "Base64";

interface Props {
  readonly topic: Topic;
  /** The records that the page already has. Any other record is fetched. */
  readonly known: readonly TopicRecord[];
  readonly onWritten: () => void;
}

export function OpenRecord(props: Props): VNode | null {
  const match = /^(\d+)-(\d+)$/.exec(param("record") ?? "");
  if (match === null) return null;
  return (
    <RecordDrawer
      key={match[0]}
      {...props}
      partition={Number(match[1])}
      offset={Number(match[2])}
    />
  );
}

function RecordDrawer(props: Props & { partition: number; offset: number }): VNode {
  const { topic, partition, offset } = props;
  const id = `${partition}-${offset}`;
  async function load(signal: AbortSignal): Promise<TopicRecord> {
    const isWanted = (record: TopicRecord): boolean => recordId(record) === id;
    const query = { partition, offset, limit: 1, encoding: "text", allowGaps: "true" };
    const record =
      props.known.find(isWanted) ??
      (await get<RecordPage>(path`/topics/${topic.name}/records`, query, signal)).records.find(
        isWanted,
      );
    if (record !== undefined) return record;
    throw new Error(`Partition ${partition} has no committed record at offset ${offset}.`);
  }
  const resource = useResource(id, load, { everyMs: Infinity });
  const isJob = (record: TopicRecord): boolean => letterKind(topic.name, record) === "queue";
  if (resource.value && param("dialog") === "resend") {
    return <SendAgain topic={topic.name} record={resource.value} onWritten={props.onWritten} />;
  }
  return (
    <Dialog
      kind="drawer"
      title={`Offset ${offset} of partition ${partition}`}
      onClose={() => setParams({ record: null })}
    >
      <div class="dialog-body stack">
        <Loaded resource={resource}>
          {(record) => (
            <>
              <Facts
                facts={{
                  Topic: topic.name,
                  Timestamp: (
                    <>
                      {dateTime(record.timestamp)} <span class="soft">({record.timestamp})</span>
                    </>
                  ),
                  Size: size(record.sizeBytes),
                }}
              />
              <PayloadView title="Key" payload={recordKey(record)} />
              <PayloadView title="Value" payload={recordValue(record)} />
              <Headers headers={record.headers} />
              <Command
                line={ottla("consume", [topic.name], {
                  partition,
                  from: offset,
                  "max-messages": 1,
                  output: "json",
                  ...((record.decodedKey ?? record.decodedValue) !== undefined && {
                    decode: true,
                    ...REGISTRY_OPTION,
                  }),
                })}
              />
              {(takesWrites(topic) || isJob(record)) && (
                <div>
                  <Button
                    icon="send"
                    label={isJob(record) ? "Send the job back" : "Send again"}
                    href={hrefWith({ dialog: "resend" })}
                  />
                </div>
              )}
            </>
          )}
        </Loaded>
      </div>
    </Dialog>
  );
}

function PayloadView({ title, payload }: { title: string; payload: Payload }): VNode {
  const { data, base64, schema, decoded } = payload;
  const hasContent = Boolean(decoded ?? data);
  const views = useMemo((): readonly View[] => {
    if (decoded !== undefined) return ["Decoded", "Hex", "Base64"];
    if (base64) return ["Hex", "Base64"];
    if (schema) return ["Hex", "Text", "Base64"];
    return isJson(data ?? "") ? ["JSON", "Text", "Hex", "Base64"] : ["Text", "Hex", "Base64"];
  }, [data, base64]);
  const [view, setView] = useState(views[0] as View);
  const code = useMemo(() => {
    const tokens = render(payload, view);
    const text = tokens.map((token) => token.text).join("");
    return (
      <Code text={text} label={title.toLowerCase()}>
        {text.length > COLOURED_LENGTH ? printable(text) : <Tokens tokens={tokens} />}
      </Code>
    );
  }, [data, base64, view]);
  return (
    <section class="field" aria-label={title}>
      <div class="row">
        <h3 class="grow">{title}</h3>
        {hasContent && (
          <Segments
            label={`View of the ${title.toLowerCase()}`}
            options={views}
            value={view}
            onChange={setView}
          />
        )}
      </div>
      {hasContent ? code : <Preview payload={payload} />}
      {schema?.subject && schema.type && (
        <p class="soft small">
          {TYPE_NAMES[schema.type]} · id {schema.id} ·{" "}
          <a href={subjectHref(schema.subject, { version: schema.version })}>
            {printable(schema.subject)}, version {schema.version}
          </a>
        </p>
      )}
      {schema?.error && (
        <Notice tone={schema.subject ? "warn" : "info"}>
          Not decoded: {printable(schema.error)}
        </Notice>
      )}
    </section>
  );
}

function render(payload: Payload, view: View): readonly Token[] {
  const data = payload.data ?? "";
  if (view === "Decoded") return indentedJson(payload.decoded ?? "");
  if (view === "JSON") return indentedJson(data);
  const text =
    view === "Hex" ? hexDump(bytesOf(payload)) : view === "Base64" ? base64Of(payload) : data;
  return [{ kind: "plain", text }];
}

function Headers({ headers }: Pick<TopicRecord, "headers">): VNode {
  return (
    <section class="field" aria-label="Headers">
      <h3>Headers</h3>
      {headers.length === 0 ? (
        <i class="soft">none</i>
      ) : (
        <dl class="facts headers mono">
          {headers.map((header, index) => [
            <dt key={`name ${index}`}>{printable(header.key)}</dt>,
            <dd key={`value ${index}`}>
              {header.value && header.encoding === "text" ? (
                printable(header.value)
              ) : (
                <Preview payload={headerValue(header)} />
              )}
            </dd>,
          ])}
        </dl>
      )}
    </section>
  );
}
