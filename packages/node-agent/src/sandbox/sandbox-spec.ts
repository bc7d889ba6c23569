import type { ContainerSpec } from '../engine/container-spec.ts';

/** The settings of the sandbox of a pod that asks for nothing special. */
export function plainSandbox(image: string, cgroupParent: string): Omit<ContainerSpec, 'name' | 'labels'> {
  return {
    image,
    cgroupParent,
    environment: [],
    // The sandbox program unshares the host's network namespace itself. See sandbox-program.ts.
    network: { kind: 'host' },
    ipc: { kind: 'shareable' },
    pid: { kind: 'own' },
    mounts: [],
    security: {
      user: '',
      supplementalGroups: [],
      privileged: false,
      addCapabilities: ['SYS_ADMIN'],
      dropCapabilities: ['ALL'],
      readOnlyRoot: true,
      noNewPrivileges: true,
      seccomp: 'default',
      appArmor: 'default',
      seLinux: [],
    },
    // The sandbox runs only while it starts. With the minimum weight, busy pods would delay that by seconds.
    resources: { cpuShares: 1024, cpuQuotaMicros: 0, memoryBytes: 0, oomScoreAdjust: 0 },
    terminal: { tty: false, stdin: false, stdinOnce: false },
    sysctls: {},
    log: { kind: 'none' },
  };
}
