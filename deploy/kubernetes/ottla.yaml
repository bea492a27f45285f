# Generated from deploy/helm/ottla by tools/kubernetes/chart, for the namespace default. See docs/kubernetes.md.
# Three brokers without TLS and logins. The NetworkPolicy admits only the pods of their namespace.
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: ottla
  labels: { app.kubernetes.io/name: ottla, app.kubernetes.io/part-of: ottla }
spec:
  podSelector:
    matchLabels: { app.kubernetes.io/part-of: ottla }
  policyTypes: [Ingress]
  ingress:
    # The internal listener applies no ACLs.
    - from: [{ podSelector: { matchExpressions: [{ key: app.kubernetes.io/name, operator: In, values: [ottla, ottla-controller] }] } }]
      ports: [{ port: 9392 }]
    - from: [{"podSelector":{}},{"podSelector":{"matchLabels":{"app.kubernetes.io/part-of":"ottla"}}}]
      ports: [{ port: 9092 }, { port: 9192 }, { port: 9292 }, { port: 9592 }]
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: ottla
  labels: { app.kubernetes.io/name: ottla, app.kubernetes.io/part-of: ottla }
spec:
  # A broker is ready once it votes and its replicas have caught up. Two unready brokers would lose the
  # quorum and, with min.insync.replicas=2, block producers.
  maxUnavailable: 1
  selector:
    matchLabels: { app.kubernetes.io/name: ottla }
---
apiVersion: v1
kind: ServiceAccount
metadata:
  labels:
    app.kubernetes.io/name: ottla-guard
    app.kubernetes.io/part-of: ottla
  name: ottla-guard
---
apiVersion: v1
kind: ServiceAccount
metadata:
  name: ottla
  labels: { app.kubernetes.io/name: ottla, app.kubernetes.io/part-of: ottla }
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: ottla.default
  labels: { app.kubernetes.io/name: ottla, app.kubernetes.io/part-of: ottla }
rules:
  # A pod cannot learn its node's zone or external address in another way.
  - { apiGroups: [""], resources: [nodes], verbs: [get] }
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: ottla.default
  labels: { app.kubernetes.io/name: ottla, app.kubernetes.io/part-of: ottla }
roleRef: { apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: ottla.default }
subjects: [{ kind: ServiceAccount, name: ottla, namespace: "default" }]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  labels:
    app.kubernetes.io/name: ottla-guard
    app.kubernetes.io/part-of: ottla
  name: ottla-guard
rules:
  - apiGroups:
    - policy
    resourceNames:
    - ottla
    resources:
    - poddisruptionbudgets/status
    verbs:
    - get
    - patch
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  labels:
    app.kubernetes.io/name: ottla-guard
    app.kubernetes.io/part-of: ottla
  name: ottla-guard
roleRef: { apiGroup: rbac.authorization.k8s.io, kind: Role, name: ottla-guard }
subjects: [{ kind: ServiceAccount, name: ottla-guard }]
---
apiVersion: v1
kind: Service
metadata:
  name: ottla-brokers
  labels:
    app.kubernetes.io/name: ottla
    app.kubernetes.io/part-of: ottla
    app.kubernetes.io/component: nodes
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
  labels: { app.kubernetes.io/name: ottla, app.kubernetes.io/part-of: ottla }
spec:
  # The bootstrap service: any ready broker, which then tells the client the brokers' own names. If no
  # broker is ready because all are catching up, they are still reachable through ottla-brokers.
  selector: { app.kubernetes.io/name: ottla }
  ports:
    - { name: kafka, port: 9092 }
    - { name: grpc, port: 9192 }
    - { name: http, port: 9292 }
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: ottla-guard
  labels: { app.kubernetes.io/name: ottla-guard, app.kubernetes.io/part-of: ottla }
spec:
  # A broker that falls behind stays ready. This pod then closes the disruption budget, for as long as an
  # eviction would take a partition below min.insync.replicas.
  replicas: 1
  selector:
    matchLabels: { app.kubernetes.io/name: ottla-guard }
  template:
    metadata:
      labels: { app.kubernetes.io/name: ottla-guard, app.kubernetes.io/part-of: ottla }
    spec:
      # The variables that Kubernetes sets for services named ottla or kafka would look like settings.
      enableServiceLinks: false
      securityContext:
        fsGroup: 1000
        fsGroupChangePolicy: OnRootMismatch
        runAsGroup: 1000
        runAsNonRoot: true
        runAsUser: 1000
        seccompProfile:
          type: RuntimeDefault
      serviceAccountName: ottla-guard
      containers:
        - name: guard
          image: ottla:latest
          imagePullPolicy: IfNotPresent
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: { drop: [ALL] }
          command: [node, /opt/ottla/dist/cli/kubernetes/main.js, guard]
          args:
            - '{"name":"ottla","strict":false}'
          resources:
            limits:
              memory: 256Mi
            requests:
              cpu: 10m
              memory: 96Mi
          terminationMessagePolicy: FallbackToLogsOnError
          env:
            - { name: OTTLA_BOOTSTRAP_SERVERS, value: "ottla:9192,ottla-0.ottla-brokers:9192" }
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: ottla
  labels: { app.kubernetes.io/name: ottla, app.kubernetes.io/part-of: ottla }
spec:
  serviceName: ottla-brokers
  replicas: 3
  # OrderedReady would wait for the first broker, which cannot become ready without a second one.
  podManagementPolicy: Parallel
  updateStrategy: { type: RollingUpdate }
  # A rolling restart moves on only after the previous pod has been ready for this long.
  minReadySeconds: 10
  selector: { matchLabels: { app.kubernetes.io/name: ottla } }
  # Nothing in the template depends on `replicas`, so a new broker restarts no other.
  template:
    metadata:
      labels:
        app.kubernetes.io/name: ottla
        app.kubernetes.io/part-of: ottla
      annotations:
        kubectl.kubernetes.io/default-container: broker
        prometheus.io/port: "9292"
        prometheus.io/scheme: http
        prometheus.io/scrape: "true"
    spec:
      # The variables that Kubernetes sets for services named ottla or kafka would look like settings.
      enableServiceLinks: false
      securityContext:
        fsGroup: 1000
        fsGroupChangePolicy: OnRootMismatch
        runAsGroup: 1000
        runAsNonRoot: true
        runAsUser: 1000
        seccompProfile:
          type: RuntimeDefault
      terminationGracePeriodSeconds: 60
      serviceAccountName: ottla
      # Only the init container gets a token.
      automountServiceAccountToken: false
      affinity:
        podAntiAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              podAffinityTerm:
                topologyKey: kubernetes.io/hostname
                labelSelector: { matchLabels: { app.kubernetes.io/name: ottla } }
            # Where pods have to share a node or a zone, the voters avoid each other.
            - weight: 100
              podAffinityTerm:
                topologyKey: kubernetes.io/hostname
                labelSelector: { matchExpressions: [{ key: statefulset.kubernetes.io/pod-name, operator: In, values: [ottla-0, ottla-1, ottla-2] }] }
            - weight: 25
              podAffinityTerm:
                topologyKey: topology.kubernetes.io/zone
                labelSelector: { matchExpressions: [{ key: statefulset.kubernetes.io/pod-name, operator: In, values: [ottla-0, ottla-1, ottla-2] }] }
      topologySpreadConstraints:
        - maxSkew: 1
          topologyKey: topology.kubernetes.io/zone
          whenUnsatisfiable: ScheduleAnyway
          labelSelector: { matchLabels: { app.kubernetes.io/name: ottla } }
      initContainers:
        # Writes node.id, broker.rack, broker.machine and advertised.listeners.
        - name: configure
          image: ottla:latest
          imagePullPolicy: IfNotPresent
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: { drop: [ALL] }
          command: [node, /opt/ottla/dist/cli/kubernetes/main.js, configure]
          args:
            - '{"advertised":["GRPC://$(POD_NAME).ottla-brokers.$(POD_NAMESPACE).svc:9192","HTTP://$(POD_NAME).ottla-brokers.$(POD_NAMESPACE).svc:9292","INTERNAL://$(POD_NAME).ottla-brokers:9392","PLAINTEXT://$(POD_NAME).ottla-brokers.$(POD_NAMESPACE).svc:9092"],"file":"/etc/ottla/pod/broker.properties","firstId":1,"node":"$(NODE_NAME)","pod":"$(POD_NAME)","rackLabel":"topology.kubernetes.io/zone"}'
          resources:
            limits:
              memory: 256Mi
            requests:
              cpu: 10m
              memory: 96Mi
          terminationMessagePolicy: FallbackToLogsOnError
          env:
            - { name: POD_NAME, valueFrom: { fieldRef: { fieldPath: metadata.name } } }
            - { name: POD_NAMESPACE, valueFrom: { fieldRef: { fieldPath: metadata.namespace } } }
            - { name: NODE_NAME, valueFrom: { fieldRef: { fieldPath: spec.nodeName } } }
          volumeMounts:
            - { name: pod, mountPath: /etc/ottla/pod }
            - { name: token, mountPath: /var/run/secrets/kubernetes.io/serviceaccount, readOnly: true }
      containers:
        - name: broker
          image: ottla:latest
          imagePullPolicy: IfNotPresent
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: { drop: [ALL] }
          command: [ottla]
          args: [broker, --config, /etc/ottla/pod/broker.properties]
          env:
            - { name: POD_NAMESPACE, valueFrom: { fieldRef: { fieldPath: metadata.namespace } } }
            - name: OTTLA_CONTROLLER_QUORUM_VOTERS
              value: "1@ottla-0.ottla-brokers:9392,2@ottla-1.ottla-brokers:9392,3@ottla-2.ottla-brokers:9392"
            - name: OTTLA_LEADER_IMBALANCE_CHECK_INTERVAL_SECONDS
              value: "5"
            - name: OTTLA_LISTENERS
              value: "GRPC://:9192,HTTP://:9292,INTERNAL://:9392,PLAINTEXT://:9092"
            - name: OTTLA_LOG_DIRS
              value: "/var/lib/ottla"
          ports:
            - { name: kafka, containerPort: 9092 }
            - { name: grpc, containerPort: 9192 }
            - { name: http, containerPort: 9292 }
            - { name: internal, containerPort: 9392 }
          # Crash recovery reads the logs before the broker responds, which can take hours. A restart
          # would begin it again, so the probe allows a day. OttlaBrokerDown reports a startup that hangs.
          startupProbe:
            httpGet: { path: /health/live, port: http, scheme: HTTP }
            periodSeconds: 2
            timeoutSeconds: 10
            failureThreshold: 43200
          livenessProbe:
            httpGet: { path: /health/live, port: http, scheme: HTTP }
            periodSeconds: 10
            timeoutSeconds: 10
            failureThreshold: 6
          readinessProbe:
            httpGet: { path: /health/caught-up, port: http, scheme: HTTP }
            periodSeconds: 5
            timeoutSeconds: 5
          resources:
            limits:
              memory: 2Gi
            requests:
              cpu: 250m
              memory: 1Gi
          terminationMessagePolicy: FallbackToLogsOnError
          volumeMounts:
            - { name: data, mountPath: /var/lib/ottla }
            - { name: tmp, mountPath: /tmp }
            - { name: pod, mountPath: /etc/ottla/pod, readOnly: true }
      volumes:
        - { name: tmp, emptyDir: { medium: Memory, sizeLimit: 16Mi } }
        - { name: pod, emptyDir: { sizeLimit: 1Mi } }
        - name: token
          projected:
            sources:
              - serviceAccountToken: { path: token }
              - configMap: { name: kube-root-ca.crt }
              - downwardAPI: { items: [{ path: namespace, fieldRef: { fieldPath: metadata.namespace } }] }
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests:
            storage: 50Gi
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: ottla.default
  labels: { app.kubernetes.io/name: ottla, app.kubernetes.io/part-of: ottla }
spec:
  # Refuses to remove a broker's pod until the broker has been drained. Stopping all pods is allowed.
  matchConstraints:
    namespaceSelector:
      matchLabels: { kubernetes.io/metadata.name: "default" }
    resourceRules:
      - apiGroups: [apps]
        apiVersions: [v1]
        operations: [UPDATE]
        resources: [statefulsets, statefulsets/scale]
        resourceNames: [ottla]
  variables:
    # A Scale omits 0, and has neither a generation nor annotations.
    - { name: before, expression: "oldObject.?spec.?replicas.orValue(0)" }
    - { name: after, expression: "object.?spec.?replicas.orValue(0)" }
    - { name: drained, expression: "string(variables.after) + '@' + string(oldObject.metadata.?generation.orValue(0))" }
  validations:
    - expression: >-
        variables.after >= variables.before || variables.after == 0 ||
        oldObject.metadata.?annotations[?'ottla.io/drained'].orValue('') == variables.drained
      messageExpression: >-
        'lowering replicas from ' + string(variables.before) + ' to ' + string(variables.after) +
        ' would remove a broker that may hold replicas. ' + (has(oldObject.metadata.generation)
        ? 'Keep replicas at ' + string(variables.before) + ', or run: ottla cluster decommission --id ' +
        string(variables.before) + ' --execute, then: kubectl annotate --overwrite statefulset ottla ottla.io/drained=' +
        variables.drained : 'Use helm upgrade or kubectl apply instead of kubectl scale')
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: ottla.default
  labels: { app.kubernetes.io/name: ottla, app.kubernetes.io/part-of: ottla }
spec:
  policyName: ottla.default
  validationActions: [Deny]
