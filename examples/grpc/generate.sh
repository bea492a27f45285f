#!/bin/sh
# Generates the stubs into ./ottla: `sh generate.sh python` or `sh generate.sh go`.
# Both use the protoc of `pip install -r requirements.txt`.
set -eu
cd "$(dirname "$0")"
schema=ottla/v1/ottla.proto
protoc() { "${PYTHON:-python3}" -m grpc_tools.protoc --proto_path=../../proto "$@" $schema; }

case "${1:-}" in
  python) protoc --python_out=. --grpc_python_out=. ;;
  go)
    options="paths=source_relative,M$schema=example.com/records/ottla/v1"
    protoc --plugin=protoc-gen-go="$(go tool -n protoc-gen-go)" --go_out="$options:." \
      --plugin=protoc-gen-go-grpc="$(go tool -n protoc-gen-go-grpc)" --go-grpc_out="$options:."
    ;;
  *) echo "usage: sh generate.sh python|go" >&2; exit 2 ;;
esac
