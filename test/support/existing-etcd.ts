// An etcd that a site runs without `init` and `join`, with the names of the examples in docs/.
import { pageBlock } from './page-blocks.ts';

/** A shell function that issues a certificate. */
export const CERTIFY = String.raw`certify() { # NAME EXTENSIONS
  openssl ecparam -name prime256v1 -genkey -noout -out "$1-key.pem"
  openssl req -new -key "$1-key.pem" -subj "/CN=$1" -out "$1.csr"
  printf '%s\n' "$2" > "$1.ext"
  openssl x509 -req -in "$1.csr" -CA ca.pem -CAkey ca-key.pem -CAcreateserial -days 825 -extfile "$1.ext" -out "$1.pem"
}
`;

/** Shell commands that make ca.pem, and a certificate for each of three members. */
export const MAKE_CERTIFICATES = String.raw`openssl ecparam -name prime256v1 -genkey -noout -out ca-key.pem
openssl req -x509 -new -key ca-key.pem -days 3650 -subj "/CN=etcd authority" \
  -addext basicConstraints=critical,CA:true -addext keyUsage=critical,keyCertSign,cRLSign -out ca.pem

${CERTIFY}
for i in 1 2 3; do
  certify "etcd$i" "subjectAltName=DNS:etcd$i.example.com,IP:192.0.2.1$i
extendedKeyUsage=serverAuth,clientAuth"
done
`;

/** The settings of the first member. */
export const PLAIN_MEMBER = `ETCD_NAME=etcd1
ETCD_DATA_DIR=/var/lib/etcd/ctdb
ETCD_LISTEN_CLIENT_URLS=http://192.0.2.11:2379
ETCD_ADVERTISE_CLIENT_URLS=http://etcd1.example.com:2379
ETCD_LISTEN_PEER_URLS=http://192.0.2.11:2380
ETCD_INITIAL_ADVERTISE_PEER_URLS=http://etcd1.example.com:2380
ETCD_INITIAL_CLUSTER=etcd1=http://etcd1.example.com:2380,etcd2=http://etcd2.example.com:2380,etcd3=http://etcd3.example.com:2380
ETCD_INITIAL_CLUSTER_TOKEN=ctdb
ETCD_AUTO_COMPACTION_RETENTION=1h
`;

export const TLS_MEMBER = `${PLAIN_MEMBER.replaceAll('http:', 'https:')}
ETCD_CERT_FILE=/etc/etcd/etcd1.pem
ETCD_KEY_FILE=/etc/etcd/etcd1-key.pem
ETCD_PEER_CERT_FILE=/etc/etcd/etcd1.pem
ETCD_PEER_KEY_FILE=/etc/etcd/etcd1-key.pem
ETCD_PEER_TRUSTED_CA_FILE=/etc/etcd/ca.pem
ETCD_PEER_CLIENT_CERT_AUTH=true
`;

/** The page's last step, with root's new password from the file `root-password` typed twice. */
export const enableAuthentication = () =>
  `cat root-password root-password | {\n${pageBlock('sh auth-enable')}}`;
