# Build the image with the Dockerfile. docs/operate/deploy-with-disks.md has the steps.
apiVersion: v1
kind: Service
metadata:
  name: seats
spec:
  # Gives each pod its name, seats-0.seats, also before it is ready.
  clusterIP: None
  publishNotReadyAddresses: true
  selector: { app: seats }
  ports: [{ name: peers, port: 7000 }]
---
apiVersion: v1
kind: Service
metadata:
  name: seats-http
spec:
  selector: { app: seats }
  ports: [{ name: http, port: 3000 }]
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: seats
spec:
  maxUnavailable: 1
  selector:
    matchLabels: { app: seats }
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: seats
spec:
  serviceName: seats
  # Change this together with KONTIKI_PEERS.
  replicas: 3
  # The initial members wait for each other. An update still replaces one pod at a time.
  podManagementPolicy: Parallel
  selector:
    matchLabels: { app: seats }
  template:
    metadata:
      labels: { app: seats }
    spec:
      terminationGracePeriodSeconds: 60
      securityContext: { runAsNonRoot: true, fsGroup: 1000, fsGroupChangePolicy: OnRootMismatch }
      topologySpreadConstraints:
        - maxSkew: 1
          topologyKey: kubernetes.io/hostname
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels: { app: seats }
      containers:
        - name: seats
          image: seats:1
          ports:
            - { name: http, containerPort: 3000 }
            - { name: peers, containerPort: 7000 }
          # BACKUP_BUCKET, and the AWS_* variables of its client.
          envFrom: [{ secretRef: { name: seats-backups } }]
          env:
            - { name: KONTIKI_PEERS, value: "seats-0.seats,seats-1.seats,seats-2.seats" }
            - name: KONTIKI_SECRET
              valueFrom:
                secretKeyRef: { name: seats, key: secret }
            # Create this ConfigMap after the first start.
            - name: KONTIKI_REFUSE_EMPTY_CLUSTER
              valueFrom:
                configMapKeyRef: { name: seats-has-data, key: value, optional: true }
          volumeMounts:
            - { name: data, mountPath: /data }
          # A rolling update waits until the pod has caught up and votes. The process exits if its node fails.
          # There is no liveness probe, because a pod does not listen while it waits for another's migration.
          readinessProbe:
            httpGet: { path: /ready, port: http }
            periodSeconds: 2
            timeoutSeconds: 5
          # Keeps serving until the Service has stopped sending requests to this pod.
          lifecycle:
            preStop:
              exec: { command: [sleep, "10"] }
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests: { storage: 5Gi }
