{{- /* The rules that values.schema.json cannot express. This file renders nothing. */}}
{{- $v := .Values }}
{{- $name := include "ottla.name" . }}
{{- $secure := $v.security.enabled }}
{{- $tls := $v.security.tls }}
{{- if or (gt (len $name) 40) (not (regexMatch "^[a-z][a-z0-9-]*$" $name)) }}
{{- fail (printf "the name %s must be a DNS label of at most 40 characters that starts with a letter; set fullnameOverride" $name) }}
{{- end }}
{{- if and $v.voters $v.controllers.replicas }}
{{- fail "voters and controllers.replicas are both set; separate controllers are the only voters" }}
{{- end }}
{{- if gt (int $v.voters) (int $v.replicas) }}
{{- fail (printf "voters is %v, but replicas is only %v" $v.voters $v.replicas) }}
{{- end }}
{{- range list "node.id" "broker.id" "broker.rack" "broker.machine" "advertised.listeners" "listeners" "process.roles" }}
{{- if hasKey $v.config . }}{{ fail (printf "config: the chart sets %s for each pod, so it cannot be given" .) }}{{ end }}
{{- end }}
{{- if and (eq (toString $v.voterSpread) "hard") (eq $v.rack.nodeLabel "kubernetes.io/hostname") }}
{{- fail "voterSpread=hard and rack.nodeLabel=kubernetes.io/hostname would be two constraints on one label; an empty rack.nodeLabel also makes each node a rack" }}
{{- end }}
{{- if and $v.users (not $secure) }}{{ fail "users needs security.enabled=true" }}{{ end }}
{{- with $v.security.oidc }}{{ if or .issuer .jwksUrl .clientId .clientSecret .publicUrl }}
{{- if not $secure }}{{ fail "security.oidc needs security.enabled=true" }}{{ end }}
{{- if not (and .issuer .jwksUrl) }}{{ fail "security.oidc needs both issuer and jwksUrl" }}{{ end }}
{{- if and (or .clientSecret .publicUrl) (not .clientId) }}{{ fail "security.oidc.clientSecret and publicUrl need security.oidc.clientId" }}{{ end }}
{{- if and .clientId (not (or .publicUrl $v.ingress.host)) }}{{ fail "security.oidc.clientId needs security.oidc.publicUrl or ingress.host" }}{{ end }}
{{- end }}{{ end }}
{{- with $v.mirror }}
{{- if and .enabled (not (and .source .topics)) }}{{ fail "mirror.enabled needs mirror.source and mirror.topics" }}{{ end }}
{{- end }}
{{- if $v.ingress.enabled }}
{{- if not $v.ingress.host }}{{ fail "ingress.enabled needs ingress.host" }}{{ end }}
{{- if not (or $secure $v.ingress.allowAnonymous) }}
{{- fail "ingress.enabled would publish the admin API without a login; set security.enabled, or ingress.allowAnonymous if the Ingress authenticates" }}
{{- end }}
{{- end }}
{{- if and (include "ottla.hasDefaultPolicy" .) (or $v.ingress.enabled $v.serviceMonitor.enabled) (not $v.networkPolicy.http) }}
{{- fail "without security.enabled, a NetworkPolicy admits only this namespace; list Prometheus and the ingress controller in networkPolicy.http, or set networkPolicy.enabled" }}
{{- end }}
{{- with $v.external }}
{{- if and (has .type (list "NodePort" "LoadBalancer")) (not (or $secure .allowAnonymous)) }}
{{- fail (printf "external.type=%s would let other hosts read and delete everything without a login; set security.enabled, or external.allowAnonymous if only trusted clients can reach it" .type) }}
{{- end }}
{{- if and (has .type (list "NodePort" "PortForward")) (lt (max (sub .kafkaPort .grpcPort) (sub .grpcPort .kafkaPort)) (int64 $v.replicas)) }}
{{- fail "external.kafkaPort and external.grpcPort must be at least `replicas` apart" }}
{{- end }}
{{- if and (eq .type "LoadBalancer") .host (gt (int $v.replicas) 1) (not (contains "{ordinal}" .host)) }}
{{- fail "external.host must contain {ordinal}, because each broker has its own load balancer" }}
{{- end }}
{{- if and $secure (has .type (list "NodePort" "LoadBalancer")) (not .host) (ne $tls.source "secrets") }}
{{- fail "external.host is needed with security.enabled, because the certificates must name it" }}
{{- end }}
{{- end }}
{{- if $secure }}
{{- if and (eq $tls.source "certManager") (not $tls.issuerRef.name) }}
{{- fail "security.tls.source=certManager needs security.tls.issuerRef.name" }}
{{- end }}
{{- if and $tls.sharedSecret (or (ne $tls.source "secrets") (not $tls.principal)) }}
{{- fail "security.tls.sharedSecret needs security.tls.source=secrets and security.tls.principal" }}
{{- end }}
{{- if and (not $tls.sharedSecret) (gt (int $v.replicas) (int $tls.maxBrokers)) }}
{{- fail (printf "replicas is %v, but security.tls.maxBrokers is %v" $v.replicas $tls.maxBrokers) }}
{{- end }}
{{- end }}

{{- /* A rolling restart cannot make these changes. */}}
{{- with (lookup "apps/v1" "StatefulSet" .Release.Namespace $name) }}
{{- $running := dict }}
{{- range (first .spec.template.spec.containers).env }}{{ $_ := set $running .name .value }}{{ end }}
{{- $voters := get $running "OTTLA_CONTROLLER_QUORUM_VOTERS" }}
{{- if and $voters (ne $voters (include "ottla.voters" $)) (not (hasKey $v.config "controller.quorum.voters")) }}
{{- fail (printf "replicas, voters or controllers.replicas would change the controller quorum, which has %d voters (%s); keep that number with voters or controllers.replicas" (splitList "," $voters | len) $voters) }}
{{- end }}
{{- if and (hasKey $running "OTTLA_LISTENERS") (ne $secure (contains "SASL_SSL" $running.OTTLA_LISTENERS)) }}
{{- fail "security.enabled cannot change in a running cluster, because restarted brokers could not reach the others; see docs/kubernetes.md" }}
{{- end }}
{{- end }}
