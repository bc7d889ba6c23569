import {
  type ApiObject,
  badRequest,
  forbidden,
  formatTime,
  type Kind,
  preconditionFailed,
  resources,
  type Stored,
  type TokenRequest,
  tokenRequestMessage,
} from '@berth/api';
import type { BodyKind } from '@berth/registry';
import type { AccountClaims, NamedObject } from '../../authn/service-account-tokens.ts';
import type { ApiResponse } from '../../http/api-response.ts';
import { type ApiCall, plainEncodingOf } from '../api-call.ts';
import { readBody } from '../bodies/request-body.ts';
import { valueResponse } from '../responses/object-response.ts';
import { objectNameOf } from './object-handlers.ts';
import { writeContext } from './write-context.ts';

const tokenRequestKind: BodyKind<TokenRequest> = {
  group: 'authentication.k8s.io',
  version: 'v1',
  kind: 'TokenRequest',
  message: tokenRequestMessage,
  defaulted: true,
};

const fresh = { kind: 'linearizable' } as const;

/** `POST …/serviceaccounts/NAME/token`, used by `kubectl create token`. */
export async function createToken(call: ApiCall): Promise<ApiResponse> {
  const { metadata, spec } = readBody(call, tokenRequestKind, writeContext(call));
  const { registry, tokens } = call.server;
  const name = objectNameOf(call);
  const account = (await registry.read(resources.serviceAccounts, name, fresh)).object();
  const { namespace = '', uid } = account.metadata;
  if ((metadata.name ?? name.name) !== name.name)
    throw badRequest(`the name of the request (${metadata.name}) does not match the name on the URL (${name.name})`);
  if ((metadata.uid ?? uid) !== uid)
    call.warn(
      `metadata.uid: the token is for the service account with the UID ${uid}, not ${metadata.uid}; Kubernetes rejects such a request`,
    );
  const claims: AccountClaims = {
    namespace,
    serviceaccount: { name: name.name, uid },
    ...(spec.boundObjectRef === undefined ? {} : await boundTo(call, spec.boundObjectRef)),
  };
  const { audiences = [], expirationSeconds = 3600 } = spec;
  const { expiresMs, token, ...issued } = await tokens.issue({ claims, audiences, lifeSeconds: expirationSeconds });
  const value = {
    kind: 'TokenRequest',
    apiVersion: 'authentication.k8s.io/v1',
    metadata: { name: name.name, namespace, creationTimestamp: formatTime(call.server.world.clock.wallMs()) },
    spec: { ...spec, ...issued, expirationSeconds },
    status: { token, ...(expiresMs === undefined ? {} : { expirationTimestamp: formatTime(expiresMs) }) },
  };
  return valueResponse(value, plainEncodingOf(call), 201);
}

type Bound = NonNullable<TokenRequest['spec']['boundObjectRef']>;

/** Resolves the object that the token is bound to. It must exist, and a pod must run as the service account. */
async function boundTo(call: ApiCall, { kind = '', name = '', uid }: Bound): Promise<Partial<AccountClaims>> {
  if (kind === '' || name === '') throw badRequest('spec.boundObjectRef: must name an object by kind and name');
  if (kind === 'Node') return { node: identified(await readBound(call, resources.nodes, name, uid)) };
  if (kind === 'Secret') return { secret: identified(await readBound(call, resources.secrets, name, uid)) };
  const pod = await readBound(call, resources.pods, name, uid);
  const { nodeName = '', serviceAccountName = '' } = pod.spec;
  const account = call.path.name ?? '';
  if (serviceAccountName !== account)
    throw forbidden(accounts, account, `the pod ${name} runs as the service account ${serviceAccountName}`);
  const node = call.server.cache.of(resources.nodes).get(nodeName);
  return { pod: identified(pod), ...(node === undefined ? {} : { node: identified(node) }) };
}

const accounts = { group: '', resource: 'serviceaccounts' } as const;

async function readBound<T extends ApiObject>(
  { path: { namespace }, server }: ApiCall,
  kind: Kind<T>,
  name: string,
  uid: string | undefined,
): Promise<Stored<T>> {
  const place = kind.namespaced && namespace !== undefined ? { namespace } : {};
  const object = (await server.registry.read(kind, { name, ...place }, fresh)).object();
  const found = object.metadata.uid;
  if (uid === undefined || uid === found) return object;
  throw preconditionFailed({ group: kind.group, resource: kind.plural }, name, 'UID', uid, found);
}

function identified({ metadata: { name, uid } }: Stored<ApiObject>): NamedObject {
  return { name, uid };
}
