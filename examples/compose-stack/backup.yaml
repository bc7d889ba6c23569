apiVersion: berth.dev/v1
kind: BackupSchedule
metadata: { name: nightly }
spec:
  schedule: "0 3 * * *"
  keep: { daily: 7, weekly: 4 }
  verify: true
