// Requires: root, docker, busybox, kubectl, ip, nft, iptables, conntrack, haproxy

// It also needs Docker Compose 2 or newer: the plug-in, `docker-compose`, or the program in DOCKER_COMPOSE.
// To run one case: npm run test:long -- test/long/compose/comparison.test.ts -t 'case health$'

import { join } from 'node:path';
import { differences } from '@berth/compose';
import { afterAll, describe, expect, test } from 'vitest';
import { suiteWithCluster } from '../../system/support/cluster-suite.ts';
import { root } from '../../system/support/command.ts';
import { allCases } from './all-cases.ts';
import { findings, isIntended, outcomeOf } from './comparison.ts';
import { berthStack, dockerCompose } from './orchestrators.ts';
import { buildToolImage, removeToolImage } from './tool-image.ts';

/** A case mostly waits, so several run at a time. */
const groupCount = 3;

const compose = await dockerCompose();
const cluster = suiteWithCluster(async (each) => {
  await buildToolImage();
  await each.dev('up', '--dcs', '1', '--servers', '1', '--nodes', '1', '--port', '0');
});
const berth = berthStack(join(root, 'berth'), cluster.environment);
afterAll(removeToolImage);

test('a case observes each difference of the table', () => {
  const observed = allCases.flatMap(({ expected }) => Object.values(expected).filter(isIntended));
  expect(new Set(observed.map(({ difference }) => difference))).toEqual(new Set(Object.keys(differences)));
});

for (const [group, cases] of Map.groupBy(allCases, (_, index) => (index % groupCount) + 1))
  describe(`group ${group}`, { concurrent: true }, () => {
    for (const each of cases)
      test(`case ${each.name}`, { concurrent: false }, async () => {
        const [theirs, ours] = await Promise.all([outcomeOf(each, compose), outcomeOf(each, berth)]);
        const found = findings(each, theirs, ours);
        if (found.length > 0)
          throw new Error(`${found.join('\n')}\n\nCompose:\n${theirs.transcript}\nBerth:\n${ours.transcript}`);
      });
  });
