/** The number of replicas in a log directory, and their size. */
export function replicaSum(replicas: readonly { readonly sizeBytes: number }[]): {
  readonly replicas: number;
  readonly sizeBytes: number;
} {
  const sizeBytes = replicas.reduce((sum, replica) => sum + replica.sizeBytes, 0);
  return { replicas: replicas.length, sizeBytes };
}
