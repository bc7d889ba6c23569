/**
 * While this HealthReport exists, the cluster is a trial restore beside its original. It starts no pod, and runs no
 * schedule, release or notification. As a report, the mark also appears in `berth status`.
 */
export const trialReport = { namespace: 'kube-system', name: 'trial-restore' } as const;
