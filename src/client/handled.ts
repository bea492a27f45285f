/** Keeps the rejection of a promise that may never be awaited from ending the process. */

export function handled<Result>(promise: Promise<Result>): Promise<Result> {
  promise.catch(() => undefined);
  return promise;
}
