import { realWorld as world } from '@berth/world';
import { expect, test } from 'vitest';
import { deploy } from '../src/stack/deploy.ts';
import { readStack } from '../src/stack/stack-project.ts';
import { openCluster, recordingTerminal } from './cluster-fixture.ts';

test('a static address in a range of the cluster is refused with its line', async () => {
  await using cluster = await openCluster();
  const terminal = recordingTerminal();
  const lines = ['10.244.0.1', '10.96.0.10', '172.20.0.2'].map(
    (address, at) => `  s${at}: {image: a, networks: {default: {ipv4_address: ${address}}}}`,
  );
  const composeFile = [await cluster.file('compose.yaml', ['services:', ...lines].join('\n'))];
  const project = await readStack('shop', { composeFile }, terminal, { hasLocalNodes: true });
  const context = { client: cluster.client, terminal, world, stack: 'shop', namespace: 'shop' };
  const code =
    project && (await deploy(context, project, { dryRun: false, push: false, timeoutSeconds: 5, wait: false }));
  const { err } = terminal.take();
  expect(code).toBe(1);
  expect(err.filter((line) => line.includes('choose another subnet'))).toEqual([
    expect.stringMatching(/compose\.yaml:2:.*"10.244.0.1".* pod range 10.244.0.0\/16/),
    expect.stringMatching(/compose\.yaml:3:.*"10.96.0.10".* service range 10.96.0.0\/16/),
  ]);
});
