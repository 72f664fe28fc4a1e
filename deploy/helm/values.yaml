image:
  repository: kvorum
  # The chart's appVersion by default.
  tag: ""
  pullPolicy: IfNotPresent
pullSecrets: []

# How many members. Fewer: the last ones give their data to the others and leave. 0 pauses the cluster.
members: 3

# Serves DynamoDB's API on port 7402 (docs/guide/from-dynamodb.md).
dynamodb: false

# Further settings, as `kvorum start` names them. They replace what the chart sets; http-hosts adds to the names of the service.
settings: {}
#  memory: 512Mi
#  slow-request: 200ms
#  value-bytes-max: 4MiB
#  http-hosts: [kvorum.example.com]
#  dynamodb-provided: [encryption, recovery]
#  dynamodb-account: "123456789012"

zones:
  # Replicas are spread over the zones of the machines (label topology.kubernetes.io/zone). Needs Kubernetes 1.35; on older ones all members
  # are in one zone.
  fromNodes: true

storage:
  # To enlarge volumes that exist, follow docs/guide/deployment.md#enlarge-the-volumes.
  size: 10Gi
  # The cluster's default class if empty.
  class: ""

# Who may use the cluster (docs/guide/deployment.md#kubernetes). Both Secrets, or `insecure: true`: then every pod that reaches the members may do everything.
auth:
  # A Secret with the keys `join-token`, for new members, and `token`, with the rights administer and observe, for leaving and for Prometheus.
  secret: ""
tls:
  # A Secret with ca.crt, tls.crt and tls.key, whose certificate names every member.
  secret: ""
insecure: false

backup:
  # Where to: s3://BUCKET/FOLDER. No backups if empty.
  to: ""
  schedule: "0 * * * *"
  keep: 24
  # Beside the newest backups, keep the last one of so many hours and days. 0 keeps no others.
  keepHourly: 0
  keepDaily: 0
  # A job that has not ended after this time is stopped, so that the next one can run.
  deadlineSeconds: 10800
  # Of the jobs that back up and restore. Those of a member if empty.
  resources: {}
  # Public keys (kvorum backup-key) for which backups are encrypted.
  encryptTo: []
  # A Secret whose keys are environment variables: AWS_ACCESS_KEY_ID, AWS_SECRET_ACCESS_KEY, AWS_REGION, AWS_ENDPOINT_URL, and KVORUM_TOKEN if
  # the cluster asks for tokens.
  secret: ""
  # An existing service account for the jobs that back up and restore, if its role gives access to S3.
  serviceAccount: ""

# Brings a lost cluster back from its backups (docs/guide/deployment.md#recover-a-lost-cluster). Only with members: 0.
restore:
  # Where they are: s3://BUCKET/FOLDER, with the credentials in backup.secret.
  from: ""
  # How many members the cluster had.
  members: 3
  # The newest backup from before this time, such as 2026-12-24T10:00:00Z. The newest of all if empty.
  at: ""
  # A new random text for each restore, which must be kept secret.
  label: ""
  # A Secret with backup.key, if the backups are encrypted.
  key: ""

# How long a member may take to move its data when the cluster shrinks, and how long a restart waits for another member that is down.
leaveSeconds: 3600
# How long a member still answers after Kubernetes has begun to take it out of the services.
drainSeconds: 5

# Caches and buffers may take half of the limit on memory, unless settings.memory says otherwise. The rest is for Node.js and the index of keys (docs/guide/sizing.md).
resources:
  requests: { cpu: 500m, memory: 1Gi }
  limits: { memory: 2Gi }

podAnnotations: {}
# Where members and restore jobs run. Backup jobs follow nodeSelector and tolerations.
nodeSelector: {}
tolerations: []
affinity: {}

monitoring:
  # For the Prometheus operator.
  podMonitor: false
