import { existsSync } from 'node:fs';
import { homedir } from 'node:os';
import { dirname, join, resolve } from 'node:path';
import { fieldAt } from '@berth/fork';
import { ProcessError, runProcess } from '@berth/world';
import {
  type ClusterAccess,
  type KubeconfigContext,
  kubeconfigContext,
  listedKubeconfigs,
} from '../client/kubeconfig.ts';

export interface SourceChoice {
  readonly fromContext?: string;
  readonly fromKubeconfig?: string;
}

/** A plugin may wait for a sign-in in the browser. */
const pluginTimeoutMs = 180_000;
const unsupported = {
  cluster: ['insecure-skip-tls-verify', 'proxy-url', 'tls-server-name'],
  user: ['auth-provider', 'username', 'as', 'as-uid', 'as-groups'],
} as const;
const withKubectl =
  'export the objects with "kubectl get ingresses,ingressclasses,services,configmaps,deployments,daemonsets -A -o yaml", and pass them with -f';

/** The credentials for another cluster. A setting of the kubeconfig that would be ignored is an error. */
export async function sourceAccess(
  choice: SourceChoice,
): Promise<{ readonly name: string; readonly access: ClusterAccess }> {
  const { context, path } = findContext(choice);
  const { access, name, user } = context;
  const settings = (['cluster', 'user'] as const).flatMap((entry) =>
    unsupported[entry].filter((key) => ![undefined, '', 'false'].includes(context[entry][key] as string)),
  );
  if (!access.server.startsWith('https://')) settings.push('a server without HTTPS' as never);
  if (settings.length > 0)
    throw new Error(`${path}: context "${name}" has ${settings.join(' and ')}, which berth cannot use; ${withKubectl}`);
  const hasPlugin =
    fieldAt(user, 'exec.command') !== undefined && (access.tokenFile ?? access.token ?? access.clientKey) === undefined;
  return { name, access: hasPlugin ? { ...access, ...(await pluginCredentials(context, path)) } : access };
}

/** The files to search. Berth's own clusters are no source, so their files are not among them. */
export function sourceKubeconfigs(flag: string | undefined): readonly string[] {
  if (flag !== undefined) return [flag];
  const listed = listedKubeconfigs();
  return listed.length > 0 ? listed : [join(homedir(), '.kube/config')];
}

/** The first file that has the context. */
function findContext({ fromContext, fromKubeconfig }: SourceChoice): {
  readonly context: KubeconfigContext;
  readonly path: string;
} {
  const paths = sourceKubeconfigs(fromKubeconfig);
  let failure: unknown = new Error(`${paths.join(', ')}: no such kubeconfig; name one with --from-kubeconfig`);
  for (const path of paths.filter((each) => existsSync(each))) {
    try {
      return { context: kubeconfigContext(path, fromContext), path };
    } catch (error) {
      failure = error;
    }
  }
  throw failure;
}

/** Runs a credential plugin as kubectl does, but without a terminal. */
async function pluginCredentials(
  { access, user, userName }: KubeconfigContext,
  path: string,
): Promise<Partial<ClusterAccess>> {
  const field = (name: string): unknown => fieldAt(user, `exec.${name}`);
  const list = (name: string): readonly unknown[] => [field(name)].filter(Array.isArray).flat();
  const command = `${field('command')}`;
  const cluster = { server: access.server, ...(access.ca && { 'certificate-authority-data': btoa(access.ca) }) };
  const spec = { interactive: false, ...(field('provideClusterInfo') === 'true' && { cluster }) };
  const env = {
    ...process.env,
    ...Object.fromEntries(list('env').map((each) => [`${fieldAt(each, 'name')}`, `${fieldAt(each, 'value')}`])),
    KUBERNETES_EXEC_INFO: JSON.stringify({ apiVersion: field('apiVersion'), kind: 'ExecCredential', spec }),
  };
  const failure = (reason: string): Error =>
    new Error(
      `${path}: the plugin ${command} of user "${userName}" ${reason}; sign in with kubectl first, or ${withKubectl}`,
    );
  const program = command.includes('/') ? resolve(dirname(path), command) : command;
  const output = await runProcess(program, list('args').map(String), { env, timeoutMs: pluginTimeoutMs }).catch(
    (error: unknown) => {
      if (!(error instanceof ProcessError)) throw error;
      // Without an error message, the detail is the standard output, which may have a credential.
      throw failure(
        error.isMissing
          ? 'is not installed'
          : `failed${error.detail === error.stdout.trim() ? '' : `: ${error.detail}`}`,
      );
    },
  );
  const [token, clientCertificate, clientKey] = ['token', 'clientCertificateData', 'clientKeyData'].map((name) => {
    try {
      return (fieldAt(JSON.parse(output), `status.${name}`) as string | undefined) || undefined;
    } catch {
      return undefined;
    }
  });
  if ((token ?? clientKey) === undefined) throw failure('printed no credential');
  return { token, clientCertificate, clientKey };
}
