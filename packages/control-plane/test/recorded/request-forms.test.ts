import { readFileSync } from 'node:fs';
import { componentStatus } from '@berth/api';
import { expect, test } from 'vitest';
import { openServer, type Reply } from '../http/server-fixture.ts';

/** A request, and what kube-apiserver 1.34.3 answered. `~` stands for the namespace's path. */
interface Step {
  readonly series: string;
  readonly do: string;
  readonly headers?: Readonly<Record<string, string>>;
  readonly body?: unknown;
  readonly answer: { readonly code: number };
}

const steps: readonly Step[] = readFileSync(new URL('request-forms.jsonl', import.meta.url), 'utf8')
  .trim()
  .split('\n')
  .map((line) => JSON.parse(line));

/** Berth's code where it differs on purpose, by a part of the request. `docs/reference/kubernetes-differences.md` lists them. */
const differences: readonly (readonly [request: RegExp, code: number])[] = [
  [/\?(limit=|timeout=[x5]|timeoutSeconds=x) /, 200],
  [/accept=application%2F\* /, 200],
  [/tolerationSeconds\W+1\.0/, 201],
  [/"path":"spec\/minReadySeconds"/, 422],
  [/template\/metadata\/creationTimestamp/, 200],
  // Both reject it, with different codes.
  [/ "null"$|"replicas":"1"|\[\{"image":"x"\}\]/, 400],
  [/merge-patch\+json"\} \{"(kind|apiVersion)"(?<!strategic.*)/, 400],
  [/"resourceVersion":"x"/, 409],
  // A manager that applies the same number as its owner shares the field.
  [/scale\?fieldManager=b .*"replicas":0\}/, 200],
];

function factsOf({ code, headers, json }: Reply): object {
  if (code >= 300) return { code };
  const { deletionTimestamp, finalizers } = json?.metadata ?? {};
  const flags = { deleting: deletionTimestamp && true, warns: headers['warning'] && true };
  return { code, kind: json?.kind, replicas: json?.spec?.replicas, finalizers, ...flags };
}

test.each([...Map.groupBy(steps, ({ series }) => series)])('%s: as on Kubernetes', async (_series, series) => {
  await using server = await openServer();
  using _served = server.registry.typed.kinds.add(componentStatus);
  await server.call('POST', '/api/v1/namespaces', { metadata: { name: 'ns' } });
  for (const step of series) {
    const { answer, body, headers = {} } = step;
    const [method = '', path = ''] = step.do
      .replace('~apps', '/apis/apps/v1/namespaces/ns')
      .replace('~', '/api/v1/namespaces/ns')
      .split(' ');
    const reply = await server.call(method, path, body, { 'content-type': 'application/json', ...headers });
    const request = `${step.do} ${JSON.stringify(headers)} ${JSON.stringify(body)}`;
    const [, ownCode] = differences.find(([pattern]) => pattern.test(request)) ?? [];
    if (ownCode === undefined) expect.soft(factsOf(reply), request).toEqual(answer);
    else expect.soft(reply.code, request).toBe(ownCode);
  }
});
