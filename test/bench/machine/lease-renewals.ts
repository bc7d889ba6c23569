import { once } from 'node:events';
import type { IncomingMessage } from 'node:http';
import { Agent, request } from 'node:https';
import { text } from 'node:stream/consumers';
import type { ClusterAccess } from '../../../packages/cli/src/client/kubeconfig.ts';

const leases = '/apis/coordination.k8s.io/v1/namespaces/default/leases';

interface Lease {
  readonly metadata: object;
  readonly spec: object;
}

/** Creates a Lease, and returns a function that renews it as client-go does, over a connection of its own. */
export async function leaseHolder(access: ClusterAccess, name: string): Promise<(renewals: number) => Promise<void>> {
  const agent = new Agent({ keepAlive: true, ca: access.ca, cert: access.clientCertificate, key: access.clientKey });
  const send = async (method: string, path: string, body: Lease): Promise<Lease> => {
    const headers = { 'content-type': 'application/json', 'user-agent': name };
    const sent = request(access.server + path, { agent, method, headers }).end(JSON.stringify(body));
    const [response] = (await once(sent, 'response')) as [IncomingMessage];
    const content = await text(response);
    if ((response.statusCode ?? 500) >= 300) throw new Error(`${method} ${path} failed: ${content}`);
    return JSON.parse(content);
  };
  const now = (): string => new Date().toISOString().replace('Z', `${100 + (process.hrtime()[1] % 900)}Z`);
  const spec = {
    holderIdentity: `${name}_${crypto.randomUUID()}`,
    leaseDurationSeconds: 15,
    acquireTime: now(),
    leaseTransitions: 1,
  };
  let lease = await send('POST', leases, { metadata: { name }, spec });
  return async (renewals) => {
    for (let done = 0; done < renewals; done++)
      lease = await send('PUT', `${leases}/${name}`, { ...lease, spec: { ...spec, renewTime: now() } });
  };
}
