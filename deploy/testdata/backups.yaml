# The values of docs/kubernetes.md for backups, during a restore.
settings:
  backup-to: s3://backups/rollcall?region=eu-west-1
  backup-recipient: age1yeercn30h436yzhrs35ya74ka4hzpymzsdvpptcxx5e6j7xh34qsmlz844
  restore: s3://backups/rollcall?region=eu-west-1
  restore-identity: /etc/rollcall/mounts/backup-key/backup.key
  restore-time: 2026-01-02T15:04:05Z
mountSecrets: [bucket, backup-key]
extraEnv:
  - {name: AWS_SHARED_CREDENTIALS_FILE, value: /etc/rollcall/mounts/bucket/credentials}
serviceAccountName: rollcall
