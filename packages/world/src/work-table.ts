/**
 * The work that agents and servers keep repeating, with the text and the effect of a lasting failure. `network` is for
 * work without which pods are unprotected or unreachable: the node then gets no new pods.
 */
export const workTable = {
  networkSetup: { effect: 'network', failure: "cannot set up the node's network" },
  networkChecks: { effect: 'network', failure: "cannot verify the node's network" },
  networkElection: { effect: 'network', failure: "cannot elect the agent that applies this host's Service rules" },
  serviceRules: { effect: 'network', failure: 'cannot apply the Service rules and routes' },
  policies: { effect: 'network', failure: 'cannot apply the network policies' },
  overlay: { effect: 'network', failure: 'cannot set up the overlay' },
  clusterDns: { effect: 'network', failure: 'cannot serve the cluster DNS' },
  // The other nodes of the host must take the pods of an agent that is frozen.
  networkOwner: { effect: 'warning', failure: 'cannot confirm the Service rules' },
  // The other paths still work.
  tunnels: { effect: 'warning', failure: 'cannot set up a tunnel of the overlay' },
  firewall: { effect: 'warning', failure: "cannot change the host's firewall" },
  ipv6: { effect: 'warning', failure: 'cannot apply the IPv6 rules' },
  poolAddresses: { effect: 'warning', failure: 'cannot set up load balancer addresses' },
  announcements: { effect: 'warning', failure: 'cannot announce a load balancer address' },
  flows: { effect: 'warning', failure: 'cannot delete outdated conntrack entries' },
  healthCheckPorts: { effect: 'warning', failure: 'cannot open the health check node port of a Service' },
  ingressProxy: { effect: 'warning', failure: 'cannot apply the routes to the ingress proxy' },
  section: { effect: 'warning', failure: "cannot apply a section of the node's state" },
  logFile: { effect: 'warning', failure: 'cannot write the log file of a container' },
  kubeletPort: { effect: 'warning', failure: 'cannot serve the port of --kubelet-port' },
  storageDrivers: { effect: 'warning', failure: 'cannot scan for CSI driver sockets' },
  imageCollection: { effect: 'warning', failure: 'cannot remove unused images' },
  imageReport: { effect: 'warning', failure: 'cannot list the loaded images' },
  imageRecords: { effect: 'warning', failure: 'cannot update the record of a loaded image' },
  volumeExpiry: { effect: 'warning', failure: 'cannot remove expired volume directories' },
  memoryChecks: { effect: 'warning', failure: 'cannot check for memory pressure' },
  usage: { effect: 'warning', failure: "cannot measure the node's resource usage" },
  diskUsage: { effect: 'warning', failure: 'cannot measure the disk usage of pods' },
  spareSandboxes: { effect: 'warning', failure: 'cannot maintain the spare sandboxes' },
  podTokens: { effect: 'warning', failure: 'cannot renew a service account token' },
  offlineState: { effect: 'warning', failure: 'cannot save the state for an offline start' },
  certificate: { effect: 'warning', failure: 'cannot renew the certificate' },
  adminKubeconfig: { effect: 'warning', failure: 'cannot renew the admin kubeconfig' },
  auditLog: { effect: 'warning', failure: 'cannot write the audit log' },
  changeRecords: { effect: 'warning', failure: 'cannot update the change records' },
  nodeReports: { effect: 'warning', failure: "cannot store a node's report" },
  serverRecord: { effect: 'warning', failure: "cannot store the server's record" },
  identityRecord: { effect: 'warning', failure: 'cannot store an identity record' },
  backupSteps: { effect: 'warning', failure: 'cannot record a step of a backup' },
  acmeAccount: { effect: 'warning', failure: 'cannot read renewal times or update the ACME account' },
  acmeState: { effect: 'warning', failure: 'cannot store the state of automatic HTTPS' },
  controller: { effect: 'warning', failure: 'cannot reconcile an object' },
  scheduler: { effect: 'warning', failure: 'cannot run the scheduler' },
  drills: { effect: 'warning', failure: 'cannot update a drill' },
  caRotation: { effect: 'warning', failure: 'cannot advance the CA rotation' },
  keyRotation: { effect: 'warning', failure: 'cannot advance the Secret key rotation' },
  upgrade: { effect: 'warning', failure: 'cannot advance the upgrade or the reboots' },
} as const;

export type WorkName = keyof typeof workTable;
export type WorkEffect = (typeof workTable)[WorkName]['effect'];
