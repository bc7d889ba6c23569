import { freePort, until } from '@berth/testing';
import { expect, test } from 'vitest';
import { setAcme } from '../src/commands/network-acme.ts';
import { openCluster, recordingTerminal } from './cluster-fixture.ts';

test('berth network acme needs accepted terms, and then makes the leader order certificates', async () => {
  await using cluster = await openCluster();
  const { client } = cluster;
  const terminal = recordingTerminal();
  const directory = `https://127.0.0.1:${await freePort()}/directory`;
  await expect(setAcme(client, terminal, directory, {})).rejects.toThrow('pass --accept-terms');
  await expect(setAcme(client, terminal, 'http://127.0.0.1/', { acceptTerms: true })).rejects.toThrow('an https URL');
  await setAcme(client, terminal, undefined, {});
  await until(async () => JSON.stringify(await client.json({ path: '/api/v1/configmaps' })).includes('berth-network'));
  await setAcme(client, terminal, directory, { acceptTerms: true });
  const host = 'shop.example.test';
  await client.json({
    method: 'POST',
    path: '/apis/networking.k8s.io/v1/namespaces/default/ingresses',
    body: {
      metadata: { name: 'shop', annotations: { 'kubernetes.io/tls-acme': 'true' } },
      spec: { ingressClassName: 'berth', rules: [{ host }], tls: [{ hosts: [host], secretName: 'tls' }] },
    },
  });
  // Nothing listens at the directory's address.
  const health = async (): Promise<string> => JSON.stringify(await client.json({ path: '/berth/v1/health' }));
  await until(async () => (await health()).includes('certificate-tls'), 100);
  expect(await health()).toMatch(/no certificate for shop.example.test: the request to 127.0.0.1:\d+ failed/);
  await setAcme(client, terminal, 'off', {});
  await until(async () => !(await health()).includes('certificate-tls'), 100);
  const off = 'Automatic HTTPS is off';
  expect(terminal.take().out).toEqual([off, `Automatic HTTPS uses ${directory}`, off]);
});
