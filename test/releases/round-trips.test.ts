// Counts how often a deploy waits for a distant server.
import { writeFileSync } from 'node:fs';
import { setImmediate } from 'node:timers/promises';
import { expect, test } from 'vitest';
import { ApiClient, type ApiRequest } from '../../packages/cli/src/client/api-client.ts';
import { deployCheckout } from '../../packages/cli/src/stack/checkout-deploy.ts';
import { Checkouts } from './checkouts.ts';

const localWork = /^(?:FSReq|Process|Zlib|Hash)/;

/** Sends the waiting requests together, and only when the command can do nothing else. */
class DistantClient extends ApiClient {
  readonly trips: string[][] = [];
  readonly #near: ApiClient;
  #next: { readonly requests: string[]; readonly sent: Promise<void> } | undefined;

  constructor(near: ApiClient) {
    super(near.access);
    this.#near = near;
  }

  override withRetries(): ApiClient {
    return this;
  }

  override open(request: ApiRequest): Promise<never> {
    return this.#near.open(request) as Promise<never>;
  }

  override async text(request: ApiRequest): Promise<string> {
    const { body, method = 'GET', path, query } = request;
    this.#next ??= { requests: [], sent: this.#send() };
    this.#next.requests.push(`${method} ${path.split('/shop/').at(-1)} ${JSON.stringify(query ?? '')}`);
    await this.#next.sent;
    const node = { name: 'node-1', address: '192.0.2.1', ready: true, schedulable: true, architecture: 'amd64' };
    if (path.endsWith('/nodeimages')) return JSON.stringify({ items: [node] });
    if (path.endsWith('/inspect')) return JSON.stringify({ id: (body as { name: string }).name, digests: [] });
    return await this.#near.text(request);
  }

  async #send(): Promise<void> {
    for (let quiet = 0; quiet < 200; await setImmediate())
      quiet = process.getActiveResourcesInfo().some((each) => localWork.test(each)) ? 0 : quiet + 1;
    this.trips.push(this.#next?.requests ?? []);
    this.#next = undefined;
  }
}

const services = {
  db: { image: 'db:1', restart: 'always', volumes: ['data:/data'] },
  cache: { image: 'cache:1', restart: 'always' },
  migrate: { image: 'app:1', depends_on: ['db'] },
  web: {
    ...{ image: 'app:1', restart: 'always', depends_on: { migrate: { condition: 'service_completed_successfully' } } },
    ...{ 'x-berth-host': { host: 'shop.test', port: 80 }, environment: { PASSWORD: '$PASSWORD' } },
  },
  worker: { image: 'app:1', restart: 'always', ports: ['9000:9000'], secrets: ['key'], configs: ['key'] },
};

const files = { key: { file: '.env' } };

test('an unchanged deploy needs at most five round trips, and so does a change until its release begins', async () => {
  const team = await Checkouts.open();
  team.enter('laptop', {
    'compose.yaml': { services, volumes: { data: {} }, secrets: files, configs: files },
    '.env': 'PASSWORD=hunter2\n',
  });
  // The leader answers at once, as a watch would show.
  team.user.sleep = (ms) => team.user.cluster.world.runFor(ms);
  const options = { dryRun: false, push: false, timeoutSeconds: 90, wait: true, yes: false };
  const deploy = async (): Promise<readonly string[][]> => {
    const client = new DistantClient(team.user.context.client);
    expect(await deployCheckout({ ...team.user.context, client }, options), team.user.output).toBe(0);
    return client.trips;
  };
  await deploy();
  await deploy();
  team.user.reset();
  const trips = await deploy();

  expect(trips.length, trips.map((each) => each.join('\n')).join('\n--\n')).toBeLessThanOrEqual(5);

  writeFileSync('.env', 'PASSWORD=changed\n');
  const changed = await deploy();
  const untilRelease = changed.findIndex((each) => each.some((request) => request.startsWith('POST stackreleases')));
  expect(untilRelease + 1, changed.map((each) => each.join('\n')).join('\n--\n')).toBe(5);
});
