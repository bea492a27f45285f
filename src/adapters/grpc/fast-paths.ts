/**
 * The switch of the code that uses internals of Node and grpc-js for speed: `useReadBuffers` and
 * `streamBelow`. A broker turns it off at its start if they fail their test (`probeFastPaths`).
 */
export const fastPaths = { isEnabled: true };
