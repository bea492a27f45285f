# Three brokers with TLS, logins and ACLs, in the namespace `default`:
#
#   ottla security init --install-directory /etc/ottla/security \
#     --hosts ottla-0.ottla-brokers,ottla-1.ottla-brokers,ottla-2.ottla-brokers \
#     --extra-hosts '*.ottla-brokers.default.svc,ottla,ottla.default.svc'
#   for n in 1 2 3; do kubectl create secret generic ottla-broker-$n --from-file=security/broker-$n; done
#   kubectl apply -f deploy/kubernetes/ottla.secure.yaml
#
# Inside the cluster, bootstrap from ottla:9192 (gRPC) or ottla:9092 (Kafka). A broker's id is its pod's
# ordinal plus one. Pods share one template, so each mounts the Secrets of all brokers. To add a broker,
# run `ottla security add-broker ottla-3.ottla-brokers`, add its Secret and volume, and raise `replicas`.
apiVersion: v1
kind: Service
metadata:
  name: ottla-brokers
  labels: { app.kubernetes.io/name: ottla }
spec:
  # Gives every pod a DNS name, even before it is ready. Brokers become ready only after a majority of
  # the voters have connected, and a broker that is still catching up may already lead partitions.
  clusterIP: None
  publishNotReadyAddresses: true
  selector: { app.kubernetes.io/name: ottla }
  ports:
    - { name: kafka, port: 9092 }
    - { name: grpc, port: 9192 }
    - { name: http, port: 9292 }
    - { name: internal, port: 9392 }
---
apiVersion: v1
kind: Service
metadata:
  name: ottla
  labels: { app.kubernetes.io/name: ottla }
spec:
  # The bootstrap service: any ready broker, which then tells the client the brokers' own names. If no
  # broker is ready because all are catching up, they are still reachable through ottla-brokers.
  selector: { app.kubernetes.io/name: ottla }
  ports:
    - { name: kafka, port: 9092 }
    - { name: grpc, port: 9192 }
    - { name: http, port: 9292 }
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: ottla
  labels: { app.kubernetes.io/name: ottla }
spec:
  # A broker is ready once it votes and its replicas have caught up. Two unready brokers would lose the
  # quorum and, with min.insync.replicas=2, block producers. A broker that falls behind later stays
  # ready, so check for under-replicated partitions (OttlaUnderReplicated) before you take a node down.
  maxUnavailable: 1
  selector:
    matchLabels: { app.kubernetes.io/name: ottla }
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: ottla
  labels: { app.kubernetes.io/name: ottla }
spec:
  serviceName: ottla-brokers
  replicas: 3
  # OrderedReady would wait for the first broker, which cannot become ready without a second one.
  podManagementPolicy: Parallel
  updateStrategy: { type: RollingUpdate }
  # A rolling restart moves on only after the previous pod has been ready for this long.
  minReadySeconds: 10
  selector:
    matchLabels: { app.kubernetes.io/name: ottla }
  template:
    metadata:
      labels: { app.kubernetes.io/name: ottla }
      annotations:
        prometheus.io/scrape: "true"
        prometheus.io/port: "9292"
        # The scrape job needs the authority and a user with Describe on the cluster.
        prometheus.io/scheme: https
    spec:
      # Allows for leadership transfer (controlled.shutdown.max.ms, 30 s) and closing the logs (10 s).
      terminationGracePeriodSeconds: 60
      # The variables that Kubernetes sets for services named ottla or kafka would look like settings.
      enableServiceLinks: false
      automountServiceAccountToken: false
      securityContext:
        runAsNonRoot: true
        runAsUser: 1000
        runAsGroup: 1000
        fsGroup: 1000
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile: { type: RuntimeDefault }
      affinity:
        podAntiAffinity:
          # Two brokers on one node would fail together.
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: kubernetes.io/hostname
              labelSelector:
                matchLabels: { app.kubernetes.io/name: ottla }
      topologySpreadConstraints:
        - maxSkew: 1
          topologyKey: topology.kubernetes.io/zone
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels: { app.kubernetes.io/name: ottla }
      containers:
        - name: broker
          image: ottla:latest
          imagePullPolicy: IfNotPresent
          # Takes the ordinal from the pod's name. exec makes the broker process 1.
          command: ["/bin/sh", "-c"]
          args:
            - >-
              exec ottla broker
              --config "/etc/ottla/security/broker-$((${POD_NAME##*-} + 1))/broker.properties"
          env:
            - name: POD_NAME
              valueFrom: { fieldRef: { fieldPath: metadata.name } }
            - name: POD_NAMESPACE
              valueFrom: { fieldRef: { fieldPath: metadata.namespace } }
            - name: NODE_NAME
              valueFrom: { fieldRef: { fieldPath: spec.nodeName } }
            - name: OTTLA_BROKER_RACK
              value: $(NODE_NAME)
            - name: OTTLA_LOG_DIRS
              value: /var/lib/ottla
            - name: OTTLA_HTTP_ALLOWED_HOSTS
              value: ottla,ottla.$(POD_NAMESPACE).svc
            # These names also resolve for clients in other namespaces.
            - name: OTTLA_ADVERTISED_LISTENERS
              value: >-
                SASL_SSL://$(POD_NAME).ottla-brokers.$(POD_NAMESPACE).svc:9092,
                GRPC_SSL://$(POD_NAME).ottla-brokers.$(POD_NAMESPACE).svc:9192,
                HTTPS://$(POD_NAME).ottla-brokers.$(POD_NAMESPACE).svc:9292,
                INTERNAL://$(POD_NAME).ottla-brokers:9392
          ports:
            - { name: kafka, containerPort: 9092 }
            - { name: grpc, containerPort: 9192 }
            - { name: http, containerPort: 9292 }
            - { name: internal, containerPort: 9392 }
          # Crash recovery reads the logs before the broker responds, which can take hours. A restart
          # would begin it again, so the probe allows a day. OttlaBrokerDown reports a startup that
          # hangs.
          startupProbe:
            httpGet: { path: /health/live, port: http, scheme: HTTPS }
            periodSeconds: 5
            failureThreshold: 17280
          livenessProbe:
            httpGet: { path: /health/live, port: http, scheme: HTTPS }
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 6
          readinessProbe:
            httpGet: { path: /health/caught-up, port: http, scheme: HTTPS }
            periodSeconds: 5
            timeoutSeconds: 3
          resources:
            requests: { cpu: 500m, memory: 1Gi }
            limits: { memory: 1Gi }
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: { drop: [ALL] }
          volumeMounts:
            - { name: data, mountPath: /var/lib/ottla }
            - { name: tmp, mountPath: /tmp }
            - { name: broker-1, mountPath: /etc/ottla/security/broker-1, readOnly: true }
            - { name: broker-2, mountPath: /etc/ottla/security/broker-2, readOnly: true }
            - { name: broker-3, mountPath: /etc/ottla/security/broker-3, readOnly: true }
      volumes:
        - name: tmp
          emptyDir: { medium: Memory, sizeLimit: 16Mi }
        # Mode 288 is 0440. Brokers load a renewed certificate without a restart.
        - name: broker-1
          secret: { secretName: ottla-broker-1, defaultMode: 288 }
        - name: broker-2
          secret: { secretName: ottla-broker-2, defaultMode: 288 }
        - name: broker-3
          secret: { secretName: ottla-broker-3, defaultMode: 288 }
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests:
            storage: 50Gi
