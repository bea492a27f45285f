/** What `ThreadedUploads` and its thread send each other. */
import type { S3Location } from "../../../core/config/remote/store-url.ts";
import type { ErrorCode } from "../../../core/model/errors.ts";
import type { S3Options } from "./s3-requests.ts";

export interface UploadThreadData {
  readonly location: S3Location;
  readonly options: S3Options;
  /** It belongs to the thread from an `append` until its answer. */
  readonly shared: Uint8Array;
}

/** `append` and `send` are answered. `allow` answers a `pace`. `end` also cancels a running `send`. */
export type UploadCall = { readonly id: number } & (
  | { readonly type: "append" | "allow"; readonly bytes: number }
  | { readonly type: "send"; readonly key: string }
  | { readonly type: "end" }
);

export type UploadAnswer = { readonly id: number } & (
  | { readonly type: "done" }
  | { readonly type: "pace"; readonly bytes: number }
  | { readonly type: "failed"; readonly code: ErrorCode; readonly message: string }
);
