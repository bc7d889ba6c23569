import { kubernetesVersion } from '@berth/api';
import { sourceCommit } from '@berth/upgrade';

/** The response of `GET /version`. `major` and `minor` contain only digits. */
export interface ServerVersion {
  readonly major: string;
  readonly minor: string;
  readonly gitVersion: string;
  readonly gitCommit: string;
  readonly gitTreeState: string;
  readonly buildDate: string;
  readonly goVersion: string;
  readonly compiler: string;
  readonly platform: string;
}

export const serverVersion: ServerVersion = {
  ...kubernetesVersion,
  gitCommit: sourceCommit() ?? 'unknown',
  gitTreeState: 'clean',
  buildDate: '1970-01-01T00:00:00Z',
  goVersion: '',
  compiler: `node-${process.versions.node}`,
  platform: `${process.platform}/${process.arch === 'x64' ? 'amd64' : process.arch}`,
};
