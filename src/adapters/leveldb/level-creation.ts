/**
 * The first files of a database. Its creation ends when `CURRENT` durably names the second manifest, and
 * it takes no write before that. LevelDB never syncs its first manifest, so a power loss can leave a
 * database that it refuses to open. Such a directory has no data, and counts as empty.
 */
import { stat, writeFile } from "node:fs/promises";
import { utf8 } from "../../core/base/bytes.ts";
import { briefFiles } from "../disk/brief-files.ts";
import { ClosedFile } from "../disk/closed-file.ts";
import { encodeRecord, FieldWriter, fileName, TAGS } from "./level-format.ts";
import { manifestName } from "./level-manifest.ts";

const FIRST_MANIFEST = "MANIFEST-000001";
const SECOND_MANIFEST = "MANIFEST-000002";
const FIRST_LOG_NUMBER = 3;
export const FIRST_LOG: string = fileName(FIRST_LOG_NUMBER, "log");
const DATA_NAME = /^(\d+\.(log|ldb|sst).*|values)$/;

/** Durably writes the files that LevelDB's creation would leave in the empty directory `path`. */
export async function writeEmptyDatabase(path: string): Promise<void> {
  const fields = new FieldWriter();
  fields.number(TAGS.logNumber).number(FIRST_LOG_NUMBER);
  fields.number(TAGS.nextFileNumber).number(FIRST_LOG_NUMBER + 1);
  fields.number(TAGS.lastSequence).number(0);
  const create = (name: string, content: Uint8Array): Promise<void> =>
    new ClosedFile(`${path}/${name}`, undefined).append([content], true);
  // The manifest's creation syncs the directory, and so this name too.
  await briefFiles.run(() => writeFile(`${path}/${FIRST_LOG}`, ""));
  await create(SECOND_MANIFEST, encodeRecord(fields.written));
  await create("CURRENT", utf8(`${SECOND_MANIFEST}\n`));
}

/** Whether the directory `path`, whose files are `names`, has no data and no finished database. */
export async function isUncreated(path: string, names: readonly string[]): Promise<boolean> {
  if (names.some((name) => DATA_NAME.test(name) && name !== FIRST_LOG)) return false;
  if (names.includes("CURRENT")) {
    const name = await manifestName(path);
    if (/^MANIFEST-\d{6,}$/.test(name) && name !== FIRST_MANIFEST) return false;
  }
  return !names.includes(FIRST_LOG) || (await stat(`${path}/${FIRST_LOG}`)).size === 0;
}
