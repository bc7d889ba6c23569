import { beforeAll, expect, test } from 'vitest';
import type { ForkState } from '../src/forks.ts';
import {
  apply,
  certificate,
  edited,
  exportedRun,
  ingress,
  linesOf,
  nginx,
  object,
  pathTo,
  podsOf,
  policy,
  proxy,
  remove,
  service,
  shop,
  shopState,
} from './compared-shop.ts';

let state: ForkState;
beforeAll(async () => {
  state = await shopState();
});

const change = (original: object, values: Record<string, unknown>) => [apply(edited(original, values))];
const webhook = {
  ...{ name: 'check.shop.test', admissionReviewVersions: ['v1'], sideEffects: 'None' },
  clientConfig: { service: { namespace: 'shop', name: 'checker' } },
  rules: [{ apiGroups: [''], apiVersions: ['v1'], operations: ['CREATE'], resources: ['secrets'] }],
};

test.each<readonly [string, readonly object[], RegExp]>([
  [
    'a wrong selector',
    change(shop.webService, { 'spec/selector/app': 'wbe' }),
    /^failure route:shop.test\/ .*no ready endpoint/,
  ],
  [
    'a policy that cuts off the proxy',
    [apply(policy('deny', 'web', { policyTypes: ['Ingress'] }))],
    /^failure route:shop.test\/ .*NetworkPolicy deny blocks the ingress proxy/,
  ],
  [
    'a deleted Service of an Ingress',
    remove('service/web'),
    /^failure route:shop.test\/ .*Service shop\/web does not exist/,
  ],
  [
    'another port of that Service',
    change(shop.webService, { 'spec/ports/0/port': 81 }),
    /^failure route:shop.test\/ .*has no TCP port 80/,
  ],
  [
    'a wrong number as targetPort',
    change(shop.webService, { 'spec/ports/0/targetPort': 9090 }),
    /^failure service:shop\/web:80 .*only port 8080.*serves/,
  ],
  [
    'a wrong targetPort of pods that declare none',
    change(shop.legacyService, { 'spec/ports/0/targetPort': 3001 }),
    /^failure service:shop\/legacy:80 .*only port 3000/,
  ],
  [
    'a wrong name as targetPort',
    change(shop.webService, { 'spec/ports/0/targetPort': 'web' }),
    /^failure route:shop.test\/ .*targetPort web/,
  ],
  [
    'a program that moves to another port',
    change(shop.api, { 'main/env/2/value': '9090' }),
    /^failure service:shop\/api:8080 .*PORT of deployment\/shop\/api/,
  ],
  [
    'a snippet',
    change(shop.site, { 'metadata/annotations': { [`${nginx}/configuration-snippet`]: 'lua_code_cache off;' } }),
    /^failure route:shop.test\/ .*snippet/,
  ],
  [
    "another namespace's host",
    change(shop.admin, { 'spec/rules/0/host': 'bank.test' }),
    /^failure route:admin.test\/ .*belongs to another namespace/,
  ],
  [
    'a mistyped host',
    change(shop.admin, { 'spec/rules/0/host': 'admni.test' }),
    /^failure route:admin.test\/ .*no rule matches its host/,
  ],
  [
    'a mistyped path',
    change(shop.site, { 'spec/rules/0/http/paths/1/path': '/apii' }),
    /^failure route:shop.test\/api .*taken over by the rule \/ .*service\/shop\/web/,
  ],
  [
    'a prefix that becomes exact',
    change(shop.admin, { 'spec/rules/0/http/paths/0/pathType': 'Exact' }),
    /^failure route:admin.test\/ .*no rule matches its path/,
  ],
  [
    'another ingress class',
    change(shop.site, { 'spec/ingressClassName': 'bert' }),
    /^failure route:shop.test\/ .*class bert does not exist; the nearest name is berth/,
  ],
  ['a removed TLS section', change(shop.site, { 'spec/tls': undefined }), /^failure route:shop.test\/ .*loses HTTPS/],
  [
    'a deleted certificate',
    remove('secret/tls'),
    /^failure route:shop.test\/ .*loses HTTPS: Secret shop\/tls does not exist/,
  ],
  [
    'a certificate for another name',
    [apply(certificate('other', ['other.test']), edited(shop.site, { 'spec/tls/0/secretName': 'other' }))],
    /^failure route:shop.test\/ .*not valid for shop.test/,
  ],
  [
    'a renewal with a wrong certificate',
    [apply(certificate('tls', ['other.test']))],
    /^warning certificate:ingress\/shop\/site .*previous certificate stays in use/,
  ],
  [
    'removed authentication',
    change(shop.admin, { 'metadata/annotations': {} }),
    /^warning protection:admin.test\/ .*loses its authentication/,
  ],
  ['deleted users', remove('secret/users'), /^failure route:admin.test\/ .*shop\/users, which does not exist/],
  [
    'TLS to pods that have none',
    change(shop.site, { 'metadata/annotations': { [`${nginx}/backend-protocol`]: 'HTTPS' } }),
    /^warning protocol:shop.test\//,
  ],
  [
    'a new route without a Service',
    [apply(ingress('blog', 'blog.test', [pathTo('/', 'blog')]))],
    /^failure route:blog.test\/ .*will not be served: Service shop\/blog does not exist/,
  ],
  [
    'a new route for a path in use',
    [apply(ingress('copy', 'shop.test', [pathTo('/api', 'docs')]))],
    /^failure route:ingress\/shop\/copy .*served by another Ingress/,
  ],
  [
    'a new route without its certificate',
    [apply(ingress('blog', 'blog.test', [pathTo('/', 'docs')], { tls: [{ secretName: 'blog' }] }))],
    /^failure route:ingress\/shop\/blog .*Secret shop\/blog does not exist/,
  ],
  [
    'a new route of a missing class',
    [apply(ingress('blog', 'blog.test', [pathTo('/', 'docs')], { ingressClassName: 'ngnix' }))],
    /^failure route:ingress\/shop\/blog .*class ngnix does not exist/,
  ],
  ['a deleted Gateway', remove('gateway/edge'), /^failure route:docs.test:8081\/ .*parent shop\/edge does not exist/],
  [
    'a wrong listener',
    change(shop.docsRoute, { 'spec/parentRefs/0/sectionName': 'web' }),
    /^failure route:docs.test:8081\/ .*does not serve the route/,
  ],
  [
    'a wrong backend of an HTTPRoute',
    change(shop.docsRoute, { 'spec/rules/0/backendRefs/0/port': 81 }),
    /^failure route:docs.test:8081\/ .*no TCP port 81/,
  ],
  [
    'the only route of an application that remains',
    remove('httproute/docs'),
    /^warning route:docs.test:8081\/ .*no other route leads to deployment\/shop\/docs/,
  ],
  [
    'a routed Deployment without replicas',
    [{ scale: { object: 'deployment/docs', replicas: 0 } }],
    /^failure route:docs.test:8081\/ .*no ready endpoint/,
  ],
  [
    'a load balancer that becomes internal',
    change(shop.gameService, { 'spec/type': 'ClusterIP' }),
    /^failure service:shop\/game:7777 .*no longer publishes/,
  ],
  ['a deleted load balancer', remove('service/game'), /^warning service:shop\/game .*nothing else publishes/],
  [
    'a policy that closes a load balancer',
    [apply(policy('inside', 'game', { ingress: [{ from: [podsOf('web')] }] }))],
    /^failure service:shop\/game:7777 clients outside/,
  ],
  [
    'a load balancer on a port in use',
    [apply(service('second', 7777, 7777, { type: 'LoadBalancer' }))],
    /^failure health:service\/shop\/second /,
  ],
  [
    'the only port of a Service with unknown users',
    change(shop.legacyService, { 'spec/ports/0/port': 81 }),
    /^failure service:shop\/legacy:80 /,
  ],
  [
    'a policy that admits no workload',
    [apply(policy('typo', 'legacy', { ingress: [{ from: [podsOf('aip')] }] }))],
    /^failure service:shop\/legacy:policies /,
  ],
  [
    'a policy that omits a client',
    [apply(policy('db', 'db', { ingress: [{ from: [podsOf('web')] }] }))],
    /^failure connection:deployment\/shop\/api:service\/shop\/db .*the variable DB_HOST.*isolated by db/,
  ],
  [
    'a policy that omits a CronJob',
    [apply(policy('api', 'api', { ingress: [{ from: [podsOf('web'), proxy] }] }))],
    /^failure connection:cronjob\/shop\/report:service\/shop\/api .*the command/,
  ],
  [
    'denied egress',
    [apply(policy('closed', 'web', { policyTypes: ['Egress'] }))],
    /^failure connection:deployment\/shop\/web:service\/shop\/api .*API_URL/,
  ],
  [
    'a deleted Service that a workload names',
    remove('service/db'),
    /^failure connection:deployment\/shop\/api:service\/shop\/db .*is deleted/,
  ],
  [
    'a wrong port in a URL',
    change(shop.settings, { 'data/API_URL': 'http://api:8081/v1' }),
    /^failure connection:deployment\/shop\/web:service\/shop\/api .*no port 8081/,
  ],
  [
    'a mistyped host in a variable',
    change(shop.api, { 'main/env/0/value': 'dbb' }),
    /^failure connection:deployment\/shop\/api:service\/shop\/db .*names dbb, which is no Service; the nearest names are db,/,
  ],
  [
    'another port of a Service whose client names only the host',
    change(shop.dbService, { 'spec/ports/0/port': 5433 }),
    /^failure service:shop\/db:5432 /,
  ],
  [
    'a Service for local clients only',
    change(shop.dbService, { 'spec/internalTrafficPolicy': 'Local' }),
    /^failure connection:deployment\/shop\/api:service\/shop\/db .*internalTrafficPolicy/,
  ],
  [
    'an alias of a Service that does not exist',
    change(shop.dbService, { spec: { type: 'ExternalName', externalName: 'db.bank.svc.cluster.local' } }),
    /^failure service:shop\/db:alias /,
  ],
  [
    'an init container that waits for no Service',
    change(shop.docs, {
      'pod/initContainers': [
        { name: 'wait', image: 'docs:1', command: ['sh', '-c', 'until nc -z queue 5672; do sleep 1; done'] },
      ],
    }),
    /^warning connection:deployment\/shop\/docs:queue /,
  ],
  ["the node's resolver", change(shop.api, { 'pod/dnsPolicy': 'Default' }), /^failure dns:deployment\/shop\/api /],
  [
    'a webhook without a Service',
    [apply(object('ValidatingWebhookConfiguration', 'check', { webhooks: [webhook] }))],
    /^failure connection:validatingwebhookconfiguration\/check:/,
  ],
])('a plan reports %s', async (_title, steps, expected) => {
  expect(linesOf(await exportedRun(state, { steps }))).toContainEqual(expect.stringMatching(expected));
});
