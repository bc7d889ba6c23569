# Health checks for Argo CD that understand Berth's rollouts. Add them to its configuration:
#
#   kubectl patch configmap argocd-cm -n argocd --type merge --patch-file health-checks.yaml
#
# They replace Argo CD's checks for these three kinds. The script uses none of Lua's libraries.
data:
  resource.customizations.health.apps_Deployment: &check |
    local spec, status = obj.spec, obj.status or {}

    local function health(name, message)
      return { status = name, message = message }
    end

    local function condition(name)
      for _, each in ipairs(status.conditions or {}) do
        if each.type == name then return each end
      end
      return {}
    end

    -- The status omits counts that are zero.
    local function count(field)
      return status[field] or 0
    end

    local function hasAllReplicas()
      local wanted, strategy = spec.replicas or 1, spec.updateStrategy or {}
      if obj.kind == "Deployment" then
        local updated = count("updatedReplicas")
        return updated >= wanted and count("replicas") <= updated and count("availableReplicas") >= updated
      end
      if obj.kind == "DaemonSet" then
        wanted = count("desiredNumberScheduled")
        return strategy.type == "OnDelete"
          or (count("updatedNumberScheduled") >= wanted and count("numberAvailable") >= wanted)
      end
      local partition = (strategy.rollingUpdate or {}).partition or 0
      return count("readyReplicas") >= wanted
        and (strategy.type == "OnDelete" or count("updatedReplicas") >= wanted - partition)
    end

    if count("observedGeneration") < (obj.metadata.generation or 1) then
      return health("Progressing", "Waiting for the controller to see the latest change")
    end

    local rollback, progress, wait = condition("RolledBack"), condition("Progressing"), condition("Waiting")
    local waitMessage = "Waiting " .. (wait.message or "for all replicas to be updated and available")
    if rollback.status == "True" then return health("Degraded", rollback.message) end
    if spec.paused then return health("Suspended", "The rollout is paused") end
    if progress.reason == "ProgressDeadlineExceeded" then return health("Degraded", progress.message) end
    if wait.reason == "CanaryStep" or wait.reason == "Promotion" then return health("Suspended", waitMessage) end

    -- Ready replicas can still be rolled back. Only the user ends the two waits that are excepted here.
    local isWaiting = wait.status == "True" and wait.reason ~= "OnDelete" and wait.reason ~= "Partition"
    if isWaiting or not hasAllReplicas() then return health("Progressing", waitMessage) end

    -- Suspended would block later sync waves and hooks.
    if spec.replicas == 0 and (obj.metadata.annotations or {})["berth.dev/sleeping"] then
      return health("Healthy", "Sleeping until a request arrives")
    end
    return health("Healthy", "")
  resource.customizations.health.apps_StatefulSet: *check
  resource.customizations.health.apps_DaemonSet: *check
