/**
 * A bucket, or a directory that stands in for one. Keys are relative to the prefix in the store's URL,
 * and no key is also the folder of another.
 *
 * Every call has a deadline. It rejects with REMOTE_STORAGE_UNAVAILABLE if the store may answer later,
 * and with INVALID_CONFIG if the bucket or the credentials are wrong.
 */
export interface ObjectStore {
  /** The URL, for messages. It holds no secret. */
  readonly url: string;
  /**
   * False until a broker has seen that all running nodes share this store. Until then it cannot write
   * to the store, and must keep its local records. Undefined outside a broker.
   */
  readonly isVerified?: boolean;
  /**
   * Stores the concatenated bytes atomically and durably. After a rejection, the object may
   * still appear at any later time.
   */
  put(key: string, body: ObjectBody): Promise<void>;
  /** Undefined if there is no such object. A range that passes the object's end is cut there. */
  get(key: string, range?: ByteRange): Promise<Uint8Array | undefined>;
  /** One page of the objects at any depth below `folder`, which ends with "/". In no particular order. */
  list(folder: string, continuation?: string): Promise<ObjectPage>;
  /** The names of the folders directly in `folder`, which is "" or ends with "/". */
  folders(folder: string): Promise<readonly string[]>;
  /** Succeeds if there is no such object. */
  delete(key: string): Promise<void>;
}

export type ObjectBody = readonly Uint8Array[] | ObjectStream;

/**
 * A large body. The store takes one piece at a time and keeps none, so pieces die young. If `pieces` or
 * `pace` rejects, the put rejects with that error. Waiting for them does not count towards its deadline.
 */
export interface ObjectStream {
  readonly pieces: AsyncIterable<readonly Uint8Array[]>;
  readonly pace: Pace;
}

/** Waits until bytes may be sent, also for a retry. Returns how many: from 1 to `wantedBytes`. */
export type Pace = (wantedBytes: number) => Promise<number>;

export interface ByteRange {
  readonly start: number;
  /** Exclusive. */
  readonly end: number;
}

export interface ObjectPage {
  readonly objects: readonly ListedObject[];
  /** Undefined on the last page. */
  readonly continuation: string | undefined;
}

export interface ListedObject {
  readonly key: string;
  readonly sizeBytes: number;
  /** By the store's clock. */
  readonly modifiedMs: number;
}
