#!/usr/bin/env bash
# Applies the manifests, then replaces the outdated pods one at a time.
#
#   deploy/kubernetes/update.sh [--stop-all] [KUSTOMIZATION_DIRECTORY [NAMESPACE]]
#
# A pod is replaced only when all others have been ready for 30 seconds, and through the Eviction
# API, so that the disruption budget also holds against a concurrent drain. It is safe to interrupt
# the script and run it again.
#
# --stop-all deletes all outdated pods at once, regardless of the budget, and the cluster is
# unavailable until all have started. A cluster below feature level 8 needs that: its new pods are
# not ready until every member runs the new image.
#
# The number of pods stays as it is, whatever `replicas` the manifests have: scale.sh changes it.
set -euo pipefail

stop_all=false
if [[ ${1:-} == --stop-all ]]; then
  stop_all=true
  shift
fi
for argument in "$@"; do
  if [[ $argument == -* ]] || (($# > 2)); then
    echo "usage: $0 [--stop-all] [KUSTOMIZATION_DIRECTORY [NAMESPACE]]" >&2
    exit 2
  fi
done
manifests=${1:-$(dirname "$0")}
namespace=${2:-ouro}
poll_seconds=5
stable_polls=6
hint_polls=24

kube() { kubectl --namespace "$namespace" "$@"; }

# Sets `unready` and `outdated` to lists of pod names, the highest-numbered first.
survey() {
  local set pods generation observed replicas wanted ordinal name revision ready deleted
  local -A revisions=() readiness=()
  set=$(kube get statefulset ouro -o \
    'jsonpath={.metadata.generation},{.status.observedGeneration},{.spec.replicas},{.status.updateRevision}')
  IFS=, read -r generation observed replicas wanted <<<"$set"
  pods=$(kube get pods --selector app.kubernetes.io/name=ouro -o \
    'jsonpath={range .items[*]}{.metadata.name},{.metadata.labels.controller-revision-hash},{.status.conditions[?(@.type=="Ready")].status},{.metadata.deletionTimestamp}{"\n"}{end}')
  while IFS=, read -r name revision ready deleted; do
    [[ -n $name && -z $deleted ]] || continue
    revisions[$name]=$revision
    readiness[$name]=$ready
  done <<<"$pods"
  unready=() outdated=()
  if [[ $observed != "$generation" ]]; then
    unready=(statefulset/ouro)
    return
  fi
  for ((ordinal = replicas - 1; ordinal >= 0; ordinal--)); do
    name=ouro-$ordinal
    [[ ${readiness[$name]:-} == True ]] || unready+=("$name")
    [[ ${revisions[$name]:-$wanted} == "$wanted" ]] || outdated+=("$name")
  done
}

# Prints an outdated pod without which all others are ready, if there is one.
replaceable_pod() {
  local name
  for name in "${outdated[@]}"; do
    if [[ ${#unready[@]} -eq 0 || ${unready[*]} == "$name" ]]; then
      echo "$name"
      return
    fi
  done
}

evict() {
  local output
  echo "replacing $1"
  output=$(kube create --raw "/api/v1/namespaces/$namespace/pods/$1/eviction" -f - 2>&1 \
    <<<"{\"apiVersion\":\"policy/v1\",\"kind\":\"Eviction\",\"metadata\":{\"name\":\"$1\"}}") && return
  echo "$output" >&2
  # The budget allows no disruption now, so the loop tries again.
  [[ $output == *TooManyRequests* ]]
}

# Applies the manifests without the StatefulSet's `replicas`. kubectl resets a field that the last
# applied configuration had and this one lacks, so the field is first removed from that record.
apply_without_replicas() {
  local applied
  kubectl kustomize "$manifests" >"$overlay/rendered.yaml"
  cat >"$overlay/kustomization.yaml" <<'YAML'
resources: [rendered.yaml]
patches:
  - target: {kind: StatefulSet, name: ouro}
    patch: '{apiVersion: apps/v1, kind: StatefulSet, metadata: {name: ouro}, spec: {replicas: null}}'
YAML
  applied=$(kube get statefulset ouro -o \
    'jsonpath={.metadata.annotations.kubectl\.kubernetes\.io/last-applied-configuration}')
  if [[ -n $applied ]]; then
    kube patch --local --type merge --patch '{"spec":{"replicas":null}}' -o json -f - <<<"$applied" |
      kube apply set-last-applied -f - >/dev/null
  fi
  kube apply --kustomize "$overlay"
}

overlay=$(mktemp -d)
trap 'rm -r "$overlay"' EXIT

# `kubectl apply` cannot remove the rollingUpdate that Kubernetes adds to older manifests.
kube patch statefulset ouro --patch '{"spec":{"updateStrategy":{"type":"OnDelete","rollingUpdate":null}}}'
apply_without_replicas

candidate="" polls=0 reported="" stalled=0
while true; do
  survey
  ((${#unready[@]} + ${#outdated[@]} > 0)) || break
  if $stop_all && ((${#outdated[@]} > 0)); then
    echo "stopping ${outdated[*]}"
    kube delete pod --wait=false --ignore-not-found "${outdated[@]}"
    sleep "$poll_seconds"
    continue
  fi
  pod=$(replaceable_pod)
  [[ $pod == "$candidate" ]] || { candidate=$pod polls=0; }
  if [[ -z $pod ]]; then
    if [[ $reported != "${unready[*]}" ]]; then
      echo "waiting until ready: ${unready[*]}"
      reported=${unready[*]} stalled=0
    elif ((++stalled == hint_polls && ${#outdated[@]} > 0)); then
      echo "hint: if a new pod waits for the other members to be upgraded, run this script with --stop-all"
    fi
  elif ((polls++ == stable_polls)); then
    evict "$pod"
    candidate=""
  fi
  sleep "$poll_seconds"
done
echo "all pods are up to date and ready; scale.sh changes their number"
