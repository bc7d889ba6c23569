import { ApiError, type ApiObject, type Kind, notFound, resources } from '@berth/api';
import type { ConnectionEnd, ReportedEnd } from '@berth/api/network-policy';
import type { Requester } from '@berth/registry';
import type { HandlerDependencies } from '../rest/handler-dependencies.ts';
import { Visibility } from '../rest/visibility.ts';
import { nodeNameOf } from './connection-ends.ts';

const { networkPolicies, nodes, pods } = resources;

/** What one user may learn from a report on network policies. */
export class PolicyViewer {
  readonly #server: HandlerDependencies;
  readonly #requester: Requester;
  readonly #get: Visibility;
  readonly #list: Visibility;

  constructor(server: HandlerDependencies, requester: Requester) {
    this.#server = server;
    this.#requester = requester;
    this.#get = new Visibility(server, requester, 'get');
    this.#list = new Visibility(server, requester, 'list');
  }

  /** Rejects with Forbidden before NotFound, so that the user cannot probe for names. */
  async read<T extends ApiObject>(kind: Kind<T>, namespace: string, name: string): Promise<T> {
    if (!(await this.mayGet(kind, { namespace, name }))) throw this.#forbidden(`get ${kind.plural}`, namespace);
    const object = this.#server.cache.of(kind).get(`${namespace}/${name}`);
    if (object === undefined) throw notFound({ group: kind.group, resource: kind.plural }, name);
    return object as ApiObject as T;
  }

  async mayGet({ resource }: Pick<Kind, 'resource'>, place: { namespace?: string; name?: string }): Promise<boolean> {
    return (await this.#get.scopeOf(resource, place)) !== undefined;
  }

  async mayList({ resource }: Pick<Kind, 'resource'>, namespace: string): Promise<boolean> {
    return (await this.#list.scopeOf(resource, { namespace })) !== undefined;
  }

  async requireList(kind: Pick<Kind, 'resource' | 'plural'>, namespace: string): Promise<void> {
    if (!(await this.mayList(kind, namespace))) throw this.#forbidden(`list ${kind.plural}`, namespace);
  }

  /** Connecting from a pod's network is as much as running a command in it. */
  async requireExec(namespace: string, name: string): Promise<void> {
    const resource = { group: '', version: 'v1', plural: 'pods', subresource: 'exec', namespace, name };
    const { allowed } = await this.#server.authorize(this.#requester, { verb: 'create', path: '', resource });
    if (!allowed) throw this.#forbidden('create pods/exec', namespace);
  }

  /** Whether the user may see which policies apply to this end. Only pods have policies. */
  async seesPoliciesOf(end: ConnectionEnd): Promise<boolean> {
    if (end.kind !== 'pod' || end.pod.uid === '') return true;
    return (await this.mayGet(pods, end.pod)) && (await this.mayList(networkPolicies, end.pod.namespace));
  }

  async describe(end: ConnectionEnd): Promise<ReportedEnd> {
    const { address } = end;
    const nodeName = nodeNameOf(end) ?? '';
    if (end.kind === 'address') return { address };
    if (end.kind === 'node')
      return (await this.mayGet(nodes, { name: nodeName }))
        ? { address, name: `node ${nodeName}`, nodeName }
        : { address };
    if (end.pod.uid === '') return { address, name: 'the ingress proxy' };
    const name = `pod ${end.pod.namespace}/${end.pod.name}`;
    return (await this.mayGet(pods, end.pod)) ? { address, name, nodeName } : { address };
  }

  #forbidden(action: string, namespace: string): ApiError {
    return new ApiError('Forbidden', `User "${this.#requester.user}" cannot ${action} in the namespace "${namespace}"`);
  }
}
