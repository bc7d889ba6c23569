# Values for the Helm chart kube-prometheus-stack on Berth. They remove the targets and alerts of components that
# Berth does not run as separate programs.
coreDns:
  enabled: false
kubeControllerManager:
  enabled: false
kubeEtcd:
  enabled: false
kubeProxy:
  enabled: false
kubeScheduler:
  enabled: false
