import { Semaphore } from "../../server/concurrency/semaphore.ts";
import { openFilesBudget } from "../system/open-files.ts";

/**
 * For work that opens one file and closes it again. The thread pool serves calls in order, so thousands
 * of partitions would all open their file before the first one closed it. Tasks must not be nested.
 */
export const briefFiles: Semaphore = new Semaphore(openFilesBudget().briefCount);
