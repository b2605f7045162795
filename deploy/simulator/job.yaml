# Spreads simulator seeds over a Kubernetes cluster. Pod N runs the seeds from FIRST_SEED + N * SEEDS_PER_POD.
#   kubectl create -f deploy/simulator/job.yaml
# A pod that finds a violation fails, and the others go on. Its log has the command that repeats the seed anywhere.
apiVersion: batch/v1
kind: Job
metadata:
  name: kontiki-sim
spec:
  completionMode: Indexed
  completions: 100
  parallelism: 10
  # A seed gives the same run each time, so a violation is not retried. An evicted pod is.
  backoffLimitPerIndex: 0
  podFailurePolicy:
    rules:
      - action: Ignore
        onPodConditions:
          - type: DisruptionTarget
            status: "True"
  template:
    spec:
      restartPolicy: Never
      automountServiceAccountToken: false
      enableServiceLinks: false
      securityContext:
        runAsNonRoot: true
        seccompProfile:
          type: RuntimeDefault
      containers:
        - name: sim
          # The image that you have built from deploy/Dockerfile.
          image: kontiki:0.14.0
          env:
            - { name: FIRST_SEED, value: "1" }
            - { name: SEEDS_PER_POD, value: "1000" }
            # core, kv or node.
            - { name: STACK, value: core }
          # Kubernetes turns $$ into $.
          command:
            - sh
            - -ec
            - |
              first=$$((FIRST_SEED + JOB_COMPLETION_INDEX * SEEDS_PER_POD))
              exec kontiki sim --stack "$STACK" --seeds "$first-$$((first + SEEDS_PER_POD - 1))"
          resources:
            requests: { cpu: "1", memory: 512Mi }
            limits: { memory: 2Gi }
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities:
              drop: [ALL]
