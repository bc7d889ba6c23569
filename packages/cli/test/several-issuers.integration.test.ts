import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import type { IncomingMessage } from 'node:http';
import { request } from 'node:https';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { json } from 'node:stream/consumers';
import { finished } from 'node:stream/promises';
import { parseServerOptions } from '@berth/control-plane';
import { eventually } from '@berth/testing';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { parse } from 'yaml';
import { type IdentityProvider, openIdentityProvider } from '../../../test/support/control-plane/identity-provider.ts';
import { ApiClient } from '../src/client/api-client.ts';
import { bearerHeader, loadKubeconfig } from '../src/client/kubeconfig.ts';
import { type ClusterFixture, openCluster } from './cluster-fixture.ts';

const guide = readFileSync(new URL('../../../docs/applications/deploy-from-ci.md', import.meta.url), 'utf8');
const [config, kubeconfig] = [...guide.matchAll(/```yaml\n(.*?)```/gs)].map(([, text = '']) => parse(text));
const directory = mkdtempSync(join(tmpdir(), 'berth-issuers-'));
const githubJob = { aud: 'berth-shop', repository_id: '123456', ref: 'refs/heads/main' };
const gitlabJob = { aud: 'berth-shop', project_id: '654321', ref_type: 'branch', ref: 'main' };
let signOn: IdentityProvider;
let github: IdentityProvider;
let gitlab: IdentityProvider;
let cluster: ClusterFixture;
let client: ApiClient;

function write(name: string, content: unknown): string {
  writeFileSync(join(directory, name), typeof content === 'string' ? content : JSON.stringify(content));
  return join(directory, name);
}

/** All calls share one client, which must therefore read its token file again. */
async function userOf(token: string): Promise<string> {
  write('ci.token', `${token}\n`);
  const path = '/apis/authentication.k8s.io/v1/selfsubjectreviews';
  const { status } = await client.json<{ status: { userInfo: { username: string } } }>({
    method: 'POST',
    path,
    body: {},
  });
  return status.userInfo.username;
}

beforeAll(async () => {
  signOn = await openIdentityProvider();
  github = await openIdentityProvider(config.jwt[0].issuer.url);
  gitlab = await openIdentityProvider(config.jwt[1].issuer.url);
  Object.assign(config.jwt[0].issuer, github.source);
  Object.assign(config.jwt[1].issuer, gitlab.source);
  cluster = await openCluster({
    moreFlags: [
      `--authentication-config=${write('issuers', config)}`,
      `--oidc-issuer-url=${signOn.source.url}`,
      `--oidc-ca-file=${write('sign-on.crt', signOn.source.certificateAuthority)}`,
      '--oidc-client-id=berth',
      '--oidc-username-prefix=-',
    ],
  });
  const roleRef = { kind: 'ClusterRole', name: 'cluster-admin' };
  await cluster.client.json({
    method: 'POST',
    path: '/apis/rbac.authorization.k8s.io/v1/clusterrolebindings',
    body: { metadata: { name: 'ci' }, roleRef, subjects: [{ kind: 'User', name: 'ci:shop' }] },
  });
  kubeconfig.clusters[0].cluster.server = cluster.client.server;
  write('staging.crt', loadKubeconfig(cluster.kubeconfig).ca);
  client = new ApiClient(loadKubeconfig(write('ci.kubeconfig', kubeconfig), 'staging'));
});
afterAll(async () => {
  for (const each of [client, signOn, github, gitlab]) each[Symbol.dispose]();
  await cluster[Symbol.asyncDispose]();
  rmSync(directory, { recursive: true });
});

test("the guide's pipelines are accepted beside single sign-on, which also opens a dashboard session", async () => {
  expect(await userOf(github.token(githubJob))).toBe('ci:shop');
  expect(await userOf(gitlab.token(gitlabJob))).toBe('ci:shop');
  const token = signOn.token({ aud: 'berth', sub: 'jane' });
  expect(await userOf(token)).toBe('jane');
  const headers = { origin: client.server, 'sec-fetch-site': 'same-origin', 'content-type': 'application/json' };
  const options = { ca: loadKubeconfig(cluster.kubeconfig).ca, agent: false };
  const ask = (method: string, cookie: string, body?: object) =>
    new Promise<IncomingMessage>((resolve) => {
      const sent = { ...options, method, headers: { ...headers, cookie } };
      request(`${client.server}/berth/v1/session`, sent, resolve).end(body && JSON.stringify(body));
    });
  const opened = (await ask('POST', '', { token })).resume();
  expect(opened.statusCode).toBe(201);
  const cookie = opened.headers['set-cookie']?.[0]?.split(';')[0] ?? '';
  expect(await json(await ask('GET', cookie))).toMatchObject({ user: 'jane' });
});

test("other repositories, branches and audiences, and another issuer's key, are rejected", async () => {
  for (const token of [
    github.token({ ...githubJob, repository_id: '1' }),
    github.token({ ...githubJob, ref: 'refs/heads/test' }),
    github.token({ ...githubJob, aud: 'berth' }),
    gitlab.token({ ...gitlabJob, project_id: '1' }),
    gitlab.token({ ...gitlabJob, ref_type: 'tag' }),
    gitlab.token({ ...githubJob, iss: github.source.url }),
  ])
    await expect(userOf(token)).rejects.toMatchObject({ code: 401 });
});

test('without its token file, a kubeconfig uses its token, or the error names the setting', () => {
  const access = { ...loadKubeconfig(cluster.kubeconfig), tokenFile: join(directory, 'missing') };
  expect(bearerHeader({ ...access, token: 'inline' })).toEqual({ authorization: 'Bearer inline' });
  expect(() => bearerHeader(access)).toThrow(/tokenFile of the kubeconfig.*missing/);
});

test('a changed file applies without a restart, also to open watches, and an unreachable issuer keeps its keys', async () => {
  await userOf(gitlab.token(gitlabJob));
  const watch = await client.open({ path: '/api/v1/pods', query: { watch: true } });
  const closed = finished(watch.resume());
  await userOf(github.token(githubJob));
  github[Symbol.dispose]();
  const [entry] = config.jwt;
  const issuer = { ...entry.issuer, audiences: ['a', 'b'], audienceMatchPolicy: 'MatchAny' };
  write('issuers', { ...config, apiVersion: 'apiserver.config.k8s.io/v1beta1', jwt: [{ ...entry, issuer }] });
  await eventually(() => userOf(github.token({ ...githubJob, aud: 'b' })), 200);
  await expect(userOf(gitlab.token(gitlabJob))).rejects.toMatchObject({ code: 401 });
  expect(await userOf(signOn.token({ aud: 'berth', sub: 'jane' }))).toBe('jane');
  await closed;
});

test('a server does not start with a file of which a part would be ignored', () => {
  const starting =
    (text: string, ...flags: readonly string[]) =>
    () =>
      parseServerOptions(['--authentication-config=file', ...flags], { readFile: () => text });
  const text = JSON.stringify(config);
  expect(starting(text.replace('{', '{"jwt":[],'))).toThrow('--authentication-config file: duplicate field "jwt"');
  expect(starting(`${text}\n---\n${text}`)).toThrow('found 2 YAML documents');
  expect(starting(text.replace('BEGIN', ''))).toThrow('jwt[0].issuer.certificateAuthority');
  expect(starting(text, `--oidc-issuer-url=${gitlab.source.url}`, '--oidc-client-id=a')).toThrow('jwt[1].issuer.url');
});
