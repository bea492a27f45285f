export interface HostPort {
  readonly host: string;
  readonly port: number;
}

export function formatAddress({ host, port }: HostPort): string {
  return host.includes(":") ? `[${host}]:${port}` : `${host}:${port}`;
}
