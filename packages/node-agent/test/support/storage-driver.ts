import { mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { registrationV1 } from '@berth/wire';
import * as csiV1 from '@berth/wire/csi';
import { Server, ServerCredentials, status } from '@grpc/grpc-js';
import type { DriverMount } from '../../src/volume/csi/driver-volumes.ts';

export const driverName = 'disk.example.com';

/** The mount parameters of this driver's one volume for a pod. */
export function driverMount(podUid: string): DriverMount {
  return {
    podUid,
    name: 'data',
    directoryName: 'data',
    driver: driverName,
    volumeHandle: 'vol-1',
    form: 'filesystem',
    fsGroup: undefined,
    podContext: {},
    readOnly: false,
    fsType: 'ext4',
    mountOptions: [],
    accessModes: ['ReadWriteOnce'],
    volumeContext: {},
    publishContext: {},
    stageSecrets: {},
    publishSecrets: {},
  };
}

/** A fake CSI driver with a registration socket and a service socket. It records its calls. */
export class StorageDriver {
  readonly name: string = driverName;
  readonly asked: string[] = [];
  /** The latest full request of each kind. */
  readonly last: Record<string, object> = {};
  capabilities: readonly csiV1.RPC_Type[] = [csiV1.RPC_Type.STAGE_UNSTAGE_VOLUME, csiV1.RPC_Type.EXPAND_VOLUME];
  rejectionCode: status = status.INTERNAL;
  /** If set, the next call fails with this message. */
  rejection: string | undefined;
  /** Mounts a volume at a path; by default nothing. */
  onPublish: (target: string) => void = () => undefined;
  readonly #server = new Server();

  async start(directory: string): Promise<void> {
    const { name } = this;
    const endpoint = join(directory, 'plugins', name, 'csi.sock');
    mkdirSync(join(directory, 'plugins', name), { recursive: true });
    const answer =
      <Request extends object, Response>(what: string, response: Response) =>
      ({ request }: { readonly request: Request }, done: (error: object | null, response?: Response) => void): void => {
        const paths = Object.entries(request).flatMap(([key, value]) =>
          key.endsWith('Path') && value !== '' ? [String(value).replace(directory, '')] : [],
        );
        this.asked.push([what, ...paths].join(' '));
        this.last[what] = request;
        const { rejection } = this;
        this.rejection = undefined;
        if (rejection === undefined) done(null, response);
        else done({ code: this.rejectionCode, details: rejection });
      };
    const capabilities = this.capabilities.map((type) => ({ type: { $case: 'rpc', value: { type } } }) as const);
    const node: csiV1.NodeServer = {
      nodeGetInfo: (_call, done) =>
        done(null, { nodeId: 'node-7', maxVolumesPerNode: 16, accessibleTopology: { segments: { rack: 'r1' } } }),
      nodeGetCapabilities: (_call, done) => done(null, { capabilities }),
      nodeStageVolume: answer('stage', {}),
      nodeUnstageVolume: answer('unstage', {}),
      nodePublishVolume: (call, done) => {
        this.onPublish(call.request.targetPath);
        answer('publish', {})(call, done);
      },
      nodeExpandVolume: answer('expand', {}),
      nodeUnpublishVolume: answer('unpublish', {}),
    };
    const registration: registrationV1.RegistrationServer = {
      getInfo: (_call, done) => done(null, { type: 'CSIPlugin', name, endpoint, supportedVersions: ['1.0.0'] }),
      notifyRegistrationStatus: ({ request }, done) => {
        this.asked.push(`registered ${request.pluginRegistered}`);
        done(null, {});
      },
    };
    this.#server.addService(csiV1.NodeService, node);
    this.#server.addService(registrationV1.RegistrationService, registration);
    for (const socket of [endpoint, join(directory, 'plugins_registry', `${name}-reg.sock`)])
      await new Promise<void>((resolve, reject) => {
        this.#server.bindAsync(`unix:${socket}`, ServerCredentials.createInsecure(), (error) =>
          error === null ? resolve() : reject(error),
        );
      });
  }

  stop(): void {
    this.#server.forceShutdown();
  }
}
