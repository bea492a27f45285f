{{/* Takes (list $ POOL). The names and ports of a pool's listeners, as JSON. */}}
{{- define "ottla.listeners" -}}
{{- $secure := (first .).Values.security.enabled }}
{{- $listeners := dict (ternary "HTTPS" "HTTP" $secure) 9292 "INTERNAL" 9392 }}
{{- if eq (last .).role "broker" }}
{{- $_ := set $listeners (ternary "SASL_SSL" "PLAINTEXT" $secure) 9092 }}
{{- $_ := set $listeners (ternary "GRPC_SSL" "GRPC" $secure) 9192 }}
{{- end }}
{{- toJson $listeners }}
{{- end }}

{{/* Takes (list $ POOL). The settings that all pods of a pool share, as JSON. */}}
{{- define "ottla.settings" -}}
{{- $ := first . }}{{ $pool := last . }}{{ $v := $.Values }}
{{- $isBroker := eq $pool.role "broker" }}
{{- $secure := $v.security.enabled }}
{{- $s := dict "log.dirs" "/var/lib/ottla" "controller.quorum.voters" (include "ottla.voters" $) }}
{{- $listeners := list }}
{{- range $name, $port := include "ottla.listeners" . | fromJson }}
{{- $listeners = append $listeners (printf "%s://:%d" $name (int $port)) }}
{{- end }}
{{- $logins := ternary (list "https" "grpc_ssl") (list "https") $isBroker }}
{{- if and $isBroker (ne $v.external.type "None") }}
{{- $listeners = concat $listeners (list "EXTERNAL://:9094" "EXTERNAL_GRPC://:9194") }}
{{- $_ := set $s "listener.security.protocol.map" (ternary "EXTERNAL:SASL_SSL,EXTERNAL_GRPC:GRPC_SSL" "EXTERNAL:PLAINTEXT,EXTERNAL_GRPC:GRPC" $secure) }}
{{- $logins = append $logins "external_grpc" }}
{{- end }}
{{- $_ := set $s "listeners" (join "," $listeners) }}

{{- if $v.controllers.replicas }}
{{- $_ := set $s "process.roles" $pool.role }}
{{- $_ := set $s "controller.listener.names" "INTERNAL" }}
{{- /* An unset factor would wait for as many brokers as there are voters. */}}
{{- if lt (int $v.replicas) 3 }}
{{- range list "default" "offsets.topic" "transaction.state.log" }}
{{- $_ := set $s (printf "%s.replication.factor" .) $v.replicas }}
{{- end }}
{{- end }}
{{- end }}

{{- if and $isBroker (or $secure $v.console.enabled $v.ingress.enabled) }}
{{- $_ := set $s "http.apis" "records,admin,console,registry" }}
{{- $hosts := include "ottla.dnsNames" (list $ $pool.name "$(POD_NAMESPACE)") }}
{{- $_ := set $s "http.allowed.hosts" (list $hosts $v.ingress.host | compact | join ",") }}
{{- end }}

{{- if $secure }}
{{- $oidc := $v.security.oidc | default dict }}
{{- $tokens := ternary "" ",OAUTHBEARER" (empty $oidc.issuer) }}
{{- if $oidc.issuer }}
{{- $_ := set $s "sasl.oauthbearer.expected.issuer" $oidc.issuer }}
{{- $_ := set $s "sasl.oauthbearer.jwks.endpoint.url" $oidc.jwksUrl }}
{{- /* `helm upgrade --reuse-values` from an older chart lacks the defaults. */}}
{{- $_ := set $s "sasl.oauthbearer.expected.audience" ($oidc.audience | default "ottla") }}
{{- $_ := set $s "sasl.oauthbearer.sub.claim.name" ($oidc.userClaim | default "sub") }}
{{- with dig "groupsClaim" "groups" $oidc }}{{ $_ := set $s "sasl.oauthbearer.groups.claim.name" . }}{{ end }}
{{- end }}
{{- if and $isBroker $oidc.clientId }}
{{- $_ := set $s "console.oidc.client.id" $oidc.clientId }}
{{- $_ := set $s "console.public.url" ($oidc.publicUrl | default (print "https://" $v.ingress.host)) }}
{{- if $oidc.clientSecret }}{{ $_ := set $s "console.oidc.client.secret.file" "/etc/ottla/oidc/client-secret" }}{{ end }}
{{- end }}
{{- $_ := set $s "inter.broker.tls" "required" }}
{{- $_ := set $s "ssl.ca.location" "/etc/ottla/tls/current/ca.crt" }}
{{- $_ := set $s "ssl.certificate.location" "/etc/ottla/tls/current/tls.crt" }}
{{- $_ := set $s "ssl.key.location" "/etc/ottla/tls/current/tls.key" }}
{{- $_ := set $s "sasl.enabled.mechanisms" (print "SCRAM-SHA-512,SCRAM-SHA-256,PLAIN" $tokens) }}
{{- $_ := set $s "authorizer.class.name" "org.apache.kafka.metadata.authorizer.StandardAuthorizer" }}
{{- $_ := set $s "admin.password.file" "/etc/ottla/login/admin.password" }}
{{- range $logins }}
{{- $_ := set $s (printf "listener.name.%s.sasl.enabled.mechanisms" .) (print "PLAIN" $tokens) }}
{{- $_ := set $s (printf "listener.name.%s.ssl.client.auth" .) "requested" }}
{{- end }}
{{- with $v.security.tls.principal }}{{ $_ := set $s "inter.broker.principals" . }}{{ end }}
{{- end }}

{{- with $v.backup }}{{ if .url }}
{{- $url := .url }}
{{- if and (or .caSecret .kmsKeyId) (not (regexMatch "^s3://.+[?]." $url)) }}
{{- fail "backup.caSecret and backup.kmsKeyId need an s3:// URL with a region or endpoint in backup.url" }}
{{- end }}
{{- if .caSecret }}{{ $url = print $url "&ca=/etc/ottla/store/ca.crt" }}{{ end }}
{{- with .kmsKeyId }}{{ $url = print $url "&kmsKeyId=" . }}{{ end }}
{{- $_ := set $s "remote.log.storage.url" $url }}
{{- $_ := set $s "backup.interval.ms" .intervalMs }}
{{- $_ := set $s "backup.retention.ms" .retentionMs }}
{{- end }}{{ end }}

{{- range $key, $value := $v.config }}{{ $_ := set $s $key $value }}{{ end }}
{{- toJson $s }}
{{- end }}

{{/* Takes (list $ POOL). What the init container needs for the settings that differ between pods. */}}
{{- define "ottla.configureSpec" -}}
{{- $ := first . }}{{ $pool := last . }}
{{- $advertised := list }}
{{- range $name, $port := include "ottla.listeners" . | fromJson }}
{{- /* Clients may be in other namespaces. The internal name must equal that in the list of voters. */}}
{{- $suffix := ternary "" ".$(POD_NAMESPACE).svc" (eq $name "INTERNAL") }}
{{- $advertised = append $advertised (printf "%s://$(POD_NAME).%s%s:%d" $name $pool.service $suffix (int $port)) }}
{{- end }}
{{- $spec := dict "file" "/etc/ottla/pod/broker.properties" "pod" "$(POD_NAME)" "node" "$(NODE_NAME)" "firstId" $pool.firstId "rackLabel" $.Values.rack.nodeLabel "advertised" $advertised }}
{{- with $.Values.external }}{{ if and (eq $pool.role "broker") (ne .type "None") }}
{{- $ports := ternary (dict "EXTERNAL" 9092 "EXTERNAL_GRPC" 9192) (dict "EXTERNAL" .kafkaPort "EXTERNAL_GRPC" .grpcPort) (eq .type "LoadBalancer") }}
{{- $_ := set $spec "external" (dict "type" .type "host" (include "ottla.externalHost" $) "ports" $ports) }}
{{- end }}{{ end }}
{{- toJson $spec }}
{{- end }}
