// PostgreSQL for simulated processes. It needs `npm install --save-dev @electric-sql/pglite`.
import { PGlite } from "@electric-sql/pglite";

// PGlite reads files when it starts, so it starts before simulate() and serves every run.
const db = await PGlite.create();

/** Lets Node exit. */
export const closeDatabase = () => db.close();

/**
 * Call it at the start of the test function. It removes whatever the last run left.
 * @param {string} tables
 */
export async function resetDatabase(tables) {
  await db.exec("ROLLBACK");
  await db.exec(`DROP SCHEMA public CASCADE; CREATE SCHEMA public; ${tables}`);
  /**
   * PGlite has one connection, so transactions take turns.
   * @type {Promise<unknown> | undefined}
   */
  let busy;

  /**
   * @template Result
   * @param {Partial<import("ottla/simulation").ProcessContext>} caller The test itself passes `{}`.
   * @param {(query: (sql: string, values?: unknown[]) => Promise<any[]>) => Promise<Result>} work
   */
  return async function transaction({ onCrash, sleep }, work) {
    await sleep?.(2);
    while (busy) await busy;
    let release = () => {};
    busy = new Promise((resolve) => {
      release = () => resolve(undefined);
    });
    /** @param {string} command */
    const end = async (command) => {
      try {
        await db.exec(command);
      } finally {
        removeHook?.();
        busy = undefined;
        release();
      }
    };
    // A crashed process runs no `finally`. A server rolls back when the connection breaks.
    const removeHook = onCrash?.(() => end("ROLLBACK"));
    let command = "ROLLBACK";
    try {
      await db.exec("BEGIN");
      const result = await work(async (sql, values) => {
        const { rows } = await db.query(sql, values);
        // The round trip, during which the process can crash.
        await sleep?.(2);
        return rows;
      });
      command = "COMMIT";
      return result;
    } finally {
      await end(command);
    }
  };
}
