export interface StackSize {
  /** Without the scheduled and the preparing service. */
  readonly services: number;
  readonly releases: number;
  readonly gigabytes: number;
  readonly files: number;
  readonly requests: number;
}

export const stackSizes: Readonly<Record<string, StackSize>> = {
  small: { services: 3, releases: 3, gigabytes: 0.1, files: 1_000, requests: 10_000 },
  large: { services: 30, releases: 200, gigabytes: 20, files: 100_000, requests: 1_000_000 },
};

/** The project of both Berth and Compose. A new `RELEASE` changes only the scheduled service, so nothing restarts. */
export function composeFile({ gigabytes, services }: StackSize, image: string): string {
  const service = (keys: object = {}) => ({ image, restart: 'always', ...keys });
  const workers = Array.from({ length: services - 2 }, (_, at) => [
    `worker-${at + 1}`,
    service({ depends_on: ['db'], environment: { QUEUE: `queue-${at + 1}`, DATABASE_HOST: 'db' } }),
  ]);
  return JSON.stringify({
    services: {
      web: service({
        depends_on: ['db'],
        environment: ['GREETING'],
        'x-berth-host': { host: '$COMPOSE_PROJECT_NAME.test', port: 8080 },
      }),
      db: service({ volumes: ['data:/data'] }),
      ...Object.fromEntries(workers),
      report: { image, command: ['echo', '$RELEASE'], profiles: ['schedule'], 'x-berth-schedule': '0 0 29 2 *' },
      anonymize: { image, command: ['echo'], profiles: ['copy'], 'x-berth-copy': { run: 'prepare' } },
    },
    volumes: { data: { 'x-berth-size': `${Math.ceil(gigabytes * 2) + 1}g` } },
  });
}
