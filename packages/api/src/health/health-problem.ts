import type { ApiObject, Stored } from '../kind/api-object.ts';
import type { Kind } from '../kind/kind.ts';
import type { ProblemCode } from './problem-code.ts';

export type { ProblemCode };

/** All objects of a kind that the health model is to consider. */
export type ListObjects = <T extends ApiObject>(kind: Kind<T>) => readonly Stored<T>[];

export type Severity = 'Warning' | 'Critical';
export type HealthState = 'Healthy' | Severity;

/** The object that a problem is about. Besides kinds of the API, `kind` can be `Cluster`, `Server` or `Zone`. */
export interface ProblemSubject {
  readonly kind: string;
  readonly namespace?: string;
  readonly name: string;
}

export interface HealthProblem {
  /** A `ProblemCode`, or the code of a newer server. */
  readonly code: string;
  readonly severity: Severity;
  readonly subject: ProblemSubject;
  /** The cause, as a sentence. */
  readonly message: string;
  /** RFC 3339. Absent when no object records the time. */
  readonly since?: string;
  /** For a problem of pods: the name of the pod that the message describes. */
  readonly pod?: string;
  /** For a problem of a stack's claim: the name of the volume in the Compose file. */
  readonly volume?: string;
  /** The condition or report that the problem comes from, if its subject can have several with this code. */
  readonly source?: string;
  /** What to do. */
  readonly action: string;
}

export interface ProblemType {
  readonly severity: Severity;
  readonly meaning: string;
  /** `{name}` and `{namespace}` are those of the subject, and `{object}` has both and its kind as arguments of a command. */
  readonly action: string;
}

/** Every problem that the health model can report, from the control plane down to single pods. */
export const problemCodes: Readonly<Record<ProblemCode, ProblemType>> = {
  NoLeader: critical(
    'The servers have no leader, so nothing can be written. Containers keep running.',
    'Start or reconnect a majority of the servers. If they are lost permanently, run "berth recover".',
  ),
  WritesFailing: critical(
    'A test write through the replicated log failed or timed out.',
    "Check the servers' disks and logs, and the network between the servers.",
  ),
  AdmissionBlocked: critical(
    "A webhook cannot be called, or a webhook or policy rejects the cluster's own status updates.",
    'Repair the webhook or policy, or delete its configuration.',
  ),
  ServerUnreachable: warning(
    'A server does not answer the other servers.',
    'Start the server or repair its network. If it is lost permanently, run "berth member remove {name}".',
  ),
  ServerNotReady: warning('A server answers but cannot serve requests.', "Read the server's log."),
  QuorumAtRisk: warning(
    'Servers are down, and the loss of one more would stop all writes.',
    'Bring the missing servers back, or replace them.',
  ),
  ServerDiskLow: warning(
    "Less than 10 % and less than 2 GiB of the disk of a server's data directory are free.",
    'Free or add disk space before the server rejects writes.',
  ),
  ServerQuarantined: warning(
    'A server lost log entries that it had acknowledged, and does not vote until it has caught up.',
    "Wait until the server has caught up. Replace the server's disk if this happens again.",
  ),
  StoreDamaged: warning(
    "Files of a server's store are damaged.",
    'Restart the server to repair the files from the other servers. A single server can lose its state at a restart: first copy its snapshots elsewhere, and try to create a backup. Replace the disk if this happens again.',
  ),
  SnapshotOverdue: warning(
    'The last scheduled snapshot of a server failed, or is older than two intervals.',
    "Check the space and permissions of the server's snapshot directory.",
  ),
  CertificateExpiring: warning(
    "A server's certificate was not renewed in time, the CA expires within 90 days, or an Ingress has a certificate that nothing renews and that expires within three weeks.",
    'For a server, read its log for the cause. For the CA, run "berth ca rotate".',
  ),
  ClockSkew: warning(
    "A server's clock differs from those of most other servers by 5 seconds or more.",
    'Run a time synchronization service, such as chrony, on every machine.',
  ),
  AbandonedServer: critical(
    'A server has the state from before a recovery or restore. Nodes refuse it, but it may accept writes.',
    'Stop that server, move its data directory aside, and add it again with `berth member add`.',
  ),
  ServerFlagsDiffer: warning(
    'Servers have different values for a flag that must be equal.',
    'Restart the servers with the same value, one at a time.',
  ),
  ServerMemoryHigh: warning(
    'A server uses more than 85 % of its heap limit.',
    'Give the machine more memory, or delete objects that are no longer needed.',
  ),
  ServerDegraded: warning(
    'Work of a server keeps failing, such as the audit log, a renewal or a controller.',
    'Remove the cause in the message. The server retries by itself.',
  ),
  HistoryShortened: warning(
    'The size limit has shortened the history below its retention time.',
    'Reduce the size or the rate of the writes that the message names, or raise --history-retention-size.',
  ),
  APIServiceUnavailable: warning(
    'An aggregated API does not answer.',
    'Repair the server behind it, or run "berth delete {object}".',
  ),
  ZoneDown: critical(
    'No node of a zone is ready.',
    'Check the power and the network of the data center. Pods are replaced in other zones where they fit.',
  ),
  NodeNotReady: warning(
    'A node is not ready.',
    'Check the machine, its agent, its container engine and its connection to the servers.',
  ),
  NodeNetworkUnavailable: critical(
    'A node cannot apply its network rules, so its pods may be unreachable or unprotected. It gets no new pods.',
    'Remove the cause in the message on that machine. The agent retries by itself.',
  ),
  NodeCondition: warning(
    'A node reports a problem condition, such as DiskPressure, MemoryPressure or ClockSkew.',
    'Run "berth describe {object}" for details.',
  ),
  WorkloadUnavailable: critical(
    'A workload has no ready replica, and its pods have a problem or have been unready for 30 seconds. Its first start may take 2 minutes.',
    'Remove the cause in the message. "berth describe {object}" has details.',
  ),
  WakeFailed: critical(
    'A workload that scales to zero cannot be woken, so its requests fail.',
    'Remove the cause in the message. "berth describe {object}" has details.',
  ),
  ReplicasNotCreated: warning(
    'The pods of a workload are rejected, for example by a quota or by Pod Security.',
    'Correct the pod template, or change the quota or policy that the message names.',
  ),
  RolloutStalled: warning(
    'A rollout has exceeded its progress deadline.',
    'Correct the pod template, or run "kubectl rollout undo {object}".',
  ),
  RolledBack: warning(
    'A rollout failed or was aborted, and was rolled back.',
    'Apply a corrected pod template, or run "kubectl rollout undo {object}".',
  ),
  ReleaseFailed: warning(
    'The last deploy or rollback of a stack has failed.',
    'Deploy a correction, or run "berth stack rollback STACK -n {namespace}". To dismiss the problem, run "berth delete {object}".',
  ),
  ReleaseFailing: critical(
    'Requests that worked before the last deploy of a stack fail, and the cluster has not rolled it back.',
    'Deploy a correction, or run "berth stack rollback STACK -n {namespace}". To dismiss the problem, run "berth delete {object}".',
  ),
  ReleaseWithdrawn: warning(
    'The cluster has rolled back the last deploy of a stack, because requests that worked before it failed.',
    'Run "berth stack requests STACK -n {namespace} --status 5xx", and deploy a correction. To dismiss the problem, run "berth delete {object}".',
  ),
  ReleaseStalled: warning(
    'The migration of a deploy runs for longer than the timeout of its command, and other deploys wait for it.',
    'Run "berth stack logs STACK -n {namespace}". To stop the migration, run "berth stack cancel STACK -n {namespace}".',
  ),
  JobFailed: warning(
    'A Job failed. For a CronJob, only the most recent Job counts.',
    'Run "berth logs job/NAME". Delete the Job to clear this problem.',
  ),
  ScheduleOverdue: warning(
    'A CronJob has had no successful run at its last two times.',
    'Run "berth describe {object}" to see why its Jobs fail, do not finish or do not start.',
  ),
  PodUnschedulable: warning(
    'A pod fits on no node.',
    'Run "berth explain pod NAME" to see what would make the pod fit.',
  ),
  ContainerFailing: warning(
    'A container crashes repeatedly or cannot be created.',
    'Run "berth logs NAME --previous" and "berth describe pod NAME".',
  ),
  ContainerOutOfMemory: warning(
    'A container was killed for lack of memory in the last 15 minutes, and its pod still exists.',
    'Raise the limit that the message names, or reduce the use of memory.',
  ),
  ContainerKilled: warning(
    'Berth has stopped a container for a failed check or hook, a deadline or an eviction in the last 15 minutes, and its pod still exists.',
    'Remove the cause in the message. "berth logs NAME --previous" shows the run before a restart.',
  ),
  ContainerUnhealthy: warning(
    "A stack's replica has been healthy and fails its check, and Berth does not restart it.",
    'Remove the cause in the message, or give the check more time.',
  ),
  PodNotReady: warning(
    "A pod has not been ready for 2 minutes, or for 20 seconds if it has a warning event and has not started, or a stack's replica has never been healthy.",
    'Run "berth describe pod NAME" and read its events.',
  ),
  ContainerPaused: critical(
    'A container is frozen beyond the limit of a pause, or without a pause by Berth.',
    "Run the command in the message as root on the pod's node. Docker may answer that the container is not paused, which is harmless.",
  ),
  PodResumeFailed: critical(
    'A post-backup hook, or the end of a pause, keeps failing. The agent retries every 10 seconds.',
    'Remove the cause in the message, or replace the pod with "berth delete pod NAME".',
  ),
  PodFailed: warning('A pod without a controller failed.', 'Read its logs. Delete the pod to clear this problem.'),
  PodNodeLost: warning(
    'A pod is on a node that is not reachable.',
    'Bring the node back. If it is lost permanently, run "berth node remove".',
  ),
  PodStuckTerminating: warning(
    'A pod still exists 5 minutes after the end of its grace period.',
    "Check the pod's node and its finalizers.",
  ),
  RouteNotServed: warning(
    'An Ingress, a Gateway or a route is not served.',
    'Remove the cause in the message. "berth describe {object}" lists all causes.',
  ),
  RouteDegraded: warning(
    'An Entrance, Ingress, Gateway or route has a problem with a host, a certificate, a backend or a proxy.',
    'Remove the cause in the message. "berth describe {object}" lists all causes.',
  ),
  RequestsFailing: warning(
    'Ready pods failed at least 1 % and at least 5 of the requests of an Ingress or route in the last 30 seconds, or 10 % of its requests or half of those for one path keep failing.',
    'Run "berth network requests {object} --status 5xx", read the logs of the pods, and check the services that they depend on.',
  ),
  PublicDnsDegraded: warning(
    'The public DNS zone has no name server, or one of them cannot answer.',
    'Remove the cause in the message, and check the result with "berth network dns".',
  ),
  LoadBalancerCondition: warning(
    'A load balancer lacks a port or an address, or has one that its namespace would no longer get.',
    'Change the port, the address pool or the quota that the message names.',
  ),
  PolicyOverLimit: warning(
    'A NetworkPolicy exceeds the budget of its namespace, so it isolates its pods and allows nothing.',
    'Merge or delete network policies of the namespace.',
  ),
  ClaimDeletedInUse: critical(
    'A PersistentVolumeClaim was deleted while a pod uses it. The deletion takes effect when the pod stops.',
    'To cancel the deletion and keep the data, run "berth restore {object}".',
  ),
  ClaimLost: critical(
    'The volume of a PersistentVolumeClaim no longer exists.',
    'Scale its workloads to zero, and run "berth delete {object}". Then ask an administrator to adopt its directory from "berth volume list -n {namespace}", or run "berth backup restore BACKUP -n {namespace} --claim {name}".',
  ),
  VolumeUnavailable: critical(
    'The directory or the disk of a local volume is missing, or its node was deleted or removed.',
    'Ask an administrator to check the node, and to look for the data with "berth volume list -n {namespace}". If the data is lost, fail over to a standby copy, run "berth backup restore BACKUP -n {namespace} --claim {name} --replace", or delete the claim.',
  ),
  VolumeOutdated: critical(
    'A node reports that the directory of a local volume may not have its latest data.',
    'Ask an administrator to choose a directory with "berth volume adopt --replace", which keeps the other one.',
  ),
  VolumeRestoreFailed: warning(
    'The data of a claim could not be restored or imported.',
    'Remove the cause and repeat the restore or import, or use another source. If the claim kept its data, remove its annotation berth.dev/restore-error.',
  ),
  RestoreUnfinished: critical(
    'A restore keeps its volumes locked, because its command has not written the objects of the backup.',
    'Unless the command is still running, repeat it as the message shows.',
  ),
  VolumeCopyRefused: warning(
    'A move, standby copy, clone or snapshot does not fit on the disk of its node.',
    'Free space on the node, as the message says. Create a snapshot or a clone again.',
  ),
  BackupFailed: warning(
    'The newest backup of the cluster or of a namespace failed, is incomplete, failed its verification, or exceeds the limit of its target.',
    'Remove the cause and run "berth backup create -n {namespace}". To dismiss the problem, run "berth delete {object}".',
  ),
  BackupInconsistent: warning(
    'The copy of a claim in its newest backup is not consistent, so a database may not start from it.',
    'Remove the cause in the message and run "berth backup create -n {namespace}".',
  ),
  BackupPauseNearLimit: warning(
    'The newest backup of a claim needed more than half of the allowed pause, so later backups may fail as the data grows.',
    'Follow the message. The problem ends with the next backup: run "berth backup create -n {namespace}".',
  ),
  BackupMissing: warning(
    'A namespace has data without a backup on another disk from the last two days, or from the last time of its schedule.',
    'Set a target on another disk, and run "berth backup create -n {namespace}". If the data is disposable, declare that with "x-berth-backup: false".',
  ),
  BackupNotProven: warning(
    'The last attempt to start a stack from its backup has failed, or had no result.',
    'If the backup lacks data, correct that, create a new backup, and prove the new one. Otherwise, remove the cause, and run "berth backup verify BACKUP -n {namespace} --start".',
  ),
  BackupOverdue: warning(
    'A BackupSchedule has had no complete and consistent backup at its last two times.',
    'Run "berth backup list -n {namespace}" to see why its backups fail or do not finish.',
  ),
  BackupTargetUnusable: warning(
    'The target of a BackupSchedule does not exist, is read-only, or is not for its namespace.',
    'An administrator removes the cause in the message. If the schedule is not needed, run "berth delete {object}".',
  ),
  ImageUnavailable: warning(
    'No ready node has a loaded image that a workload or a retained revision names.',
    'Start a node that has it, load it again, or restore a backup. If it is not needed, an administrator runs "berth delete {object}".',
  ),
  ImageDegraded: warning(
    'A loaded image has no second copy after ten minutes, or could not be copied to a node.',
    'Wait for the copy, or remove the cause in the message.',
  ),
  ImageMissing: warning(
    'A node lacks an image of a workload that has neither a known registry nor a record.',
    'Run "berth image load IMAGE".',
  ),
  ImageUpdateReady: warning(
    'A watched tag has a new image, which has passed its rehearsal.',
    'Run "berth stack updates deploy {name} -n {namespace}".',
  ),
  ImageUpdateFailed: warning(
    'A watched tag has a new image, which has not passed its rehearsal or its deploy.',
    'Wait for the next image, or remove the cause and run "berth stack updates check {name} -n {namespace}".',
  ),
  ImageCheckFailed: warning(
    'The last two checks of a watched tag have failed, for example because a login has expired.',
    'For a login, run "docker login" and deploy the stack. Then run "berth stack updates check {name} -n {namespace}".',
  ),
  StandbyStale: warning(
    "A claim's standby copy is older than twice its interval or than a restore, or no node can take it.",
    'Repair the cause in the message. If a refresh takes too long, raise berth.dev/standby-interval.',
  ),
  StandbyInconsistent: warning(
    'A claim allows a pause, but its standby copy is not consistent.',
    'Repair the cause in the message. If the pause is too short, raise berth.dev/standby-pause.',
  ),
  StandbyIncomplete: warning(
    'A claim cannot fail over as requested, because another claim of its pods cannot.',
    'Give all claims of a pod the same standby annotations, and wait for their copies.',
  ),
  FailoverBlocked: warning(
    'The pods of a claim could not start on the node of its standby copy, so the claim would not fail over.',
    'Remove the obstacle in the message. If the volume\'s node is lost, "berth volume failover {name} -n {namespace} --from NODE --force" overrides it.',
  ),
  Reported: warning(
    'A HealthReport states a problem. The report chooses the severity.',
    'Ask the owner of the health check.',
  ),
  ReportExpired: warning(
    'A HealthReport with whenExpired: Warn was not renewed in time.',
    'Check that the program that sends the report still runs.',
  ),
};

function warning(meaning: string, action: string): ProblemType {
  return { severity: 'Warning', meaning, action };
}

function critical(meaning: string, action: string): ProblemType {
  return { severity: 'Critical', meaning, action };
}

export function healthProblem(
  code: ProblemCode,
  subject: ProblemSubject,
  message: string,
  since?: string,
): HealthProblem {
  const { action, severity } = problemCodes[code];
  const { kind, name, namespace } = subject;
  const object = `${kind.toLowerCase()}/${name}${namespace === undefined ? '' : ` -n ${namespace}`}`;
  return {
    code,
    severity,
    subject,
    message,
    ...(since === undefined ? {} : { since }),
    action: action
      .replace('{name}', () => name)
      .replaceAll('{namespace}', () => namespace ?? '')
      .replace('{object}', () => object),
  };
}

/** `deployment shop/web`, `node node-1`, `cluster`. */
export function subjectText({ kind, name, namespace }: ProblemSubject): string {
  if (kind === 'Cluster') return 'cluster';
  if (kind === 'Namespace') return `namespace ${name}`;
  return `${kind.toLowerCase()} ${namespace === undefined ? '' : `${namespace}/`}${name}`;
}

export function worstState(problems: readonly HealthProblem[]): HealthState {
  if (problems.length === 0) return 'Healthy';
  return problems.some(({ severity }) => severity === 'Critical') ? 'Critical' : 'Warning';
}

export const clusterSubject: ProblemSubject = { kind: 'Cluster', name: 'cluster' };
