import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { gunzipSync } from 'node:zlib';
import { temporaryDirectory } from '@berth/testing';
import { expect, test } from 'vitest';
import { plan, stateOf, writesAtRest } from '../../../test/support/fork/forked-state.ts';
import { forkStateOf, openFork, readSource } from '../src/forks.ts';

test.each(['eb41f69', '0647f38'])('a snapshot of %s is readable, and its fork comes to rest', async (commit) => {
  await using directory = await temporaryDirectory('fork');
  const path = join(directory.path, 'cluster.snapshot');
  const fixture = new URL(`../../control-plane/test/released/fixtures/${commit}/cluster.snapshot.gz`, import.meta.url);
  writeFileSync(path, gunzipSync(readFileSync(fixture)));
  const state = forkStateOf(await readSource({ kind: 'snapshot', path }));
  const { upgrade } = await plan(state, { upgrade: true });
  expect(upgrade?.unreadable).toEqual([]);
  // This version adds its own default objects. It must not touch the pods.
  const rewritten = upgrade?.rewritten.map(({ object }) => object);
  expect(rewritten).toContain('clusterroles.rbac.authorization.k8s.io/berth:planner');
  expect(
    upgrade?.rewritten.filter(
      ({ message, object }) => object.startsWith('pods/') && /^(created|deleted)/.test(message),
    ),
  ).toEqual([]);
  await using upgraded = await openFork(state, { seed: 1 });
  await upgraded.world.runFor(60_000);
  expect(await writesAtRest(await stateOf(upgraded))).toEqual([]);
});
