import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { realWorld } from '@berth/world';
import { expect, test } from 'vitest';
import type { ApiClient } from '../src/client/api-client.ts';
import { deployHello } from '../src/dev/demo/deploy-hello.ts';
import type { Steps } from '../src/terminal/steps.ts';

test("a response from another cluster's demo on this machine does not count", async () => {
  await using other = createServer((_, response) => response.end()).listen(0, '127.0.0.1');
  await once(other, 'listening');
  const url = `http://127.0.0.1:${(other.address() as AddressInfo).port}/`;
  const statesToCome = [{}, { status: { readyReplicas: 0 } }, { status: { readyReplicas: 1 } }];
  const json = async ({ method }: { readonly method?: string }) => (method === 'POST' ? {} : statesToCome.shift());
  const steps = { run: (_, work) => work(() => undefined) } as Steps;
  await deployHello({
    url,
    client: { json } as Pick<ApiClient, 'json'>,
    signal: new AbortController().signal,
    steps,
    world: realWorld,
  });
  expect(statesToCome).toEqual([]);
});
