import 'reflect-metadata';
import type { ClusterTrustBundle, Pod, PodCertificateRequest } from '@berth/api';
import type { agentV1 } from '@berth/wire';
import type { ServiceError } from '@grpc/grpc-js';
import { BasicConstraintsExtension, Pkcs10CertificateRequestGenerator, X509CertificateGenerator } from '@peculiar/x509';
import { afterAll, describe, expect, test } from 'vitest';
import type { Answer } from '../../../../test/support/control-plane/running-server.ts';
import { objectOf } from '../../../../test/support/control-plane/scripted-agent.ts';
import { startServerWithNode } from './server-with-node.ts';

const core = '/api/v1/namespaces/default';
const certificates = '/apis/certificates.k8s.io/v1';
const requests = `${certificates}/namespaces/default/podcertificaterequests`;
const signerName = 'example.com/mesh';
const algorithm = { name: 'ECDSA', namedCurve: 'P-256', hash: 'SHA-256' } as const;
const keys = await crypto.subtle.generateKey(algorithm, true, ['sign', 'verify']);

const running = await startServerWithNode();
const { admin, agent } = running;
afterAll(() => running[Symbol.asyncDispose]());

async function create<T = Answer['body']>(path: string, body: object): Promise<T> {
  const answer = await admin.send(path, { method: 'POST', body });
  expect([answer.status, answer.body.message]).toEqual([201, undefined]);
  return answer.body as T;
}

function patch(path: string, body: object): Promise<Answer> {
  return admin.send(path, { method: 'PATCH', body, headers: { 'content-type': 'application/merge-patch+json' } });
}

function podWith(name: string, source: object, more: object = { nodeName: 'n1' }): Promise<Pod> {
  const volumes = [{ name: 'tls', projected: { sources: [source] } }];
  const containers = [{ name: 'c', image: 'x' }];
  return create(`${core}/pods`, {
    metadata: { name },
    spec: { automountServiceAccountToken: false, volumes, containers, ...more },
  });
}

/** Two hours from now, in whole seconds as certificates count them. */
function validity(): { readonly notBefore: Date; readonly notAfter: Date } {
  const nowMs = Math.floor(Date.now() / 1000) * 1000;
  return { notBefore: new Date(nowMs), notAfter: new Date(nowMs + 2 * 3_600_000) };
}

async function certificate(name: string, isAuthority: boolean, life = validity()): Promise<string> {
  const made = await X509CertificateGenerator.create({
    subject: `CN=${name}`,
    issuer: 'CN=mesh',
    ...life,
    signingAlgorithm: algorithm,
    publicKey: keys.publicKey,
    signingKey: keys.privateKey,
    extensions: [new BasicConstraintsExtension(isAuthority, undefined, true)],
  });
  return `${made.toString('pem')}\n`;
}

describe('trust bundles', () => {
  const name = (number: number): string => `example.com:mesh:${number}`;
  const bundle = async (number: number, live: string): Promise<object> => ({
    metadata: { name: name(number), labels: { live } },
    spec: { signerName, trustBundle: await certificate(`${number}`, true) },
  });
  const isBundle = ({ kind }: { readonly kind: string }): boolean => kind === 'ClusterTrustBundle';

  test('an agent receives the bundles that its pods select, and their creation, changes and deletion', async () => {
    const path = `${certificates}/clustertrustbundles`;
    for (const [number, live] of [
      [1, 'true'],
      [2, 'false'],
    ] as const)
      await create(path, await bundle(number, live));
    await podWith('web', {
      clusterTrustBundle: { signerName, labelSelector: { matchLabels: { live: 'true' } }, path: 'ca.crt' },
    });
    await agent.next('pod', ({ pod }) => String(pod).includes('"web"'));
    await create(path, await bundle(3, 'true'));
    await agent.next('config', (sent) => isBundle(sent) && String(sent.object).includes(name(3)));
    const relabel = { metadata: { labels: { live: 'false' } } };
    await patch(`${path}/${name(1)}`, relabel);
    expect((await agent.next('configGone', isBundle)).name).toBe(name(1));
    await admin.send(`${path}/${name(3)}`, { method: 'DELETE' });
    expect((await agent.next('configGone', isBundle)).name).toBe(name(3));
    const sent = agent.received.flatMap(({ $case, value }) => ($case === 'config' && isBundle(value) ? [value] : []));
    expect(sent.map(({ object }) => objectOf<ClusterTrustBundle>(object).metadata.name)).not.toContain(name(2));
  });
});

describe('certificates of pods', () => {
  const podCertificate = {
    signerName,
    keyType: 'ECDSAP256',
    credentialBundlePath: 'tls.pem',
    userAnnotations: { 'example.com/role': 'web' },
  };

  async function ask(proof: Partial<agentV1.PodKeyProof>): Promise<string> {
    const { rawData } = await Pkcs10CertificateRequestGenerator.create({ keys, signingAlgorithm: algorithm });
    const whole = { podUid: '', volume: 'tls', source: 0, request: Buffer.from(rawData), ...proof };
    return await new Promise((resolve, reject) =>
      agent.client.requestPodCertificate(whole, (error: ServiceError | null, answer) =>
        error === null ? resolve(answer.name) : reject(new Error(error.details)),
      ),
    );
  }

  test('a node requests a certificate for its pod and receives the result from the signer', async () => {
    const { metadata } = await podWith('mesh', { podCertificate });
    const name = await ask({ podUid: metadata.uid ?? '' });
    const { body } = await admin.get(`${requests}/${name}`);
    const { spec } = body as unknown as PodCertificateRequest;
    expect(spec).toMatchObject({
      signerName,
      podName: 'mesh',
      podUID: metadata.uid,
      serviceAccountName: 'default',
      nodeName: 'n1',
      maxExpirationSeconds: 86_400,
      unverifiedUserAnnotations: { 'example.com/role': 'web' },
    });
    const { notAfter, notBefore } = validity();
    const chain = await certificate('mesh', false, { notAfter, notBefore });
    const status = {
      conditions: [{ type: 'Issued', status: 'True', reason: 'Known' }],
      certificateChain: chain,
      notBefore: notBefore.toISOString(),
      notAfter: notAfter.toISOString(),
      beginRefreshAt: new Date(notBefore.getTime() + 3_600_000).toISOString(),
    };

    const answer = await patch(`${requests}/${name}/status`, { status });
    expect(answer.body.message).toBeUndefined();
    const reported = await agent.next('config', ({ object }) => String(object).includes('"Issued"'));
    expect(objectOf<PodCertificateRequest>(reported.object).status.certificateChain).toBe(chain);
  });

  test('a node gets no certificate for pods of other nodes or for volumes that request none', async () => {
    const elsewhere = await podWith('elsewhere', { podCertificate }, { schedulerName: 'nobody' });
    await expect(ask({ podUid: elsewhere.metadata.uid ?? '' })).rejects.toThrow(/^node n1 has no pod/);
    const own = await podWith('plain', { downwardAPI: {} });
    await agent.next('pod', ({ pod }) => String(pod).includes('"plain"'));
    await expect(ask({ podUid: own.metadata.uid ?? '' })).rejects.toThrow('does not request a certificate');
  });
});
