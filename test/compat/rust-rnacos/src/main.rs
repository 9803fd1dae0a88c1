//! Drives nacos_rust_client, the client of r-nacos, over gRPC. See protocol_test.go for the commands and reports.
//! Arguments: server host, server port, namespace.

use std::collections::HashMap;
use std::error::Error;
use std::sync::Arc;

use nacos_rust_client::client::config_client::{listener::ConfigListener, ConfigKey};
use nacos_rust_client::client::naming_client::{Instance, InstanceListener, QueryInstanceListParams, ServiceInstanceKey};
use nacos_rust_client::client::{ClientBuilder, ConfigClient, NamingClient};
use serde::Deserialize;
use serde_json::{json, Value};
use tokio::io::{AsyncBufReadExt, BufReader};

type Hosts = Vec<Arc<Instance>>;

#[derive(Default, Deserialize)]
#[serde(default)]
struct Order {
    id: i64,
    op: String,
    service: String,
    group: String,
    ip: String,
    port: u32,
    cluster: String,
    weight: f32,
    enabled: bool,
    metadata: Option<HashMap<String, String>>,
    #[serde(rename = "dataId")]
    data_id: String,
    content: String,
}

fn shown(hosts: &Hosts) -> Value {
    let show = |h: &Arc<Instance>| {
        json!({
            "ip": h.ip, "port": h.port, "cluster": h.cluster_name, "weight": h.weight,
            "enabled": h.enabled, "healthy": h.healthy, "metadata": h.metadata,
        })
    };
    hosts.iter().map(show).collect()
}

struct Listener(ServiceInstanceKey);

impl InstanceListener for Listener {
    fn get_key(&self) -> ServiceInstanceKey {
        self.0.clone()
    }

    fn change(&self, key: &ServiceInstanceKey, hosts: &Hosts, _added: &Hosts, _removed: &Hosts) {
        println!("{}", json!({"service": key.service_name, "hosts": shown(hosts)}));
    }
}

struct Watch(ConfigKey);

impl ConfigListener for Watch {
    fn get_key(&self) -> ConfigKey {
        self.0.clone()
    }

    fn change(&self, key: &ConfigKey, content: &str) {
        println!("{}", json!({"dataId": key.data_id, "text": content}));
    }
}

async fn obey(naming: &NamingClient, configs: &ConfigClient, o: Order) -> Result<Value, Box<dyn Error>> {
    let key = configs.gene_config_key(&o.data_id, &o.group);
    let mut instance = Instance::new(&o.ip, o.port, &o.service, &o.group, &o.cluster, "", o.metadata);
    instance.weight = o.weight;
    instance.enabled = o.enabled;
    let group = instance.group_name.clone();
    match o.op.as_str() {
        "register" => naming.register(instance),
        "deregister" => naming.unregister(instance),
        "subscribe" => naming.subscribe(Box::new(Listener(ServiceInstanceKey::new(&o.service, &group)))).await?,
        "lookup" => {
            let query = QueryInstanceListParams::new("", &group, &o.service, None, false);
            return Ok(json!({"hosts": shown(&naming.query_instances(query).await?)}));
        }
        "config_get" => return Ok(json!({"text": configs.get_config(&key).await?})),
        "config_publish" => configs.set_config(&key, &o.content).await?,
        "config_listen" => configs.subscribe(Box::new(Watch(key))).await?,
        other => return Err(format!("no order {other}").into()),
    }
    Ok(json!({}))
}

#[tokio::main]
async fn main() -> Result<(), Box<dyn Error>> {
    std::env::set_var("NACOS_CLIENT_IP", "127.0.0.1"); // otherwise the crate looks for a route to the internet
    let args: Vec<String> = std::env::args().collect();
    let (configs, naming) = ClientBuilder::new()
        .set_endpoint_addrs(&format!("{}:{}", args[1], args[2]))
        .set_tenant(args[3].clone())
        .set_use_grpc(true)
        .build();
    println!("{}", json!({"ready": "nacos_rust_client 0.3.3"}));
    let mut input = BufReader::new(tokio::io::stdin()).lines();
    while let Some(line) = input.next_line().await? {
        let order: Order = serde_json::from_str(&line)?;
        let id = order.id;
        let mut report = obey(&naming, &configs, order).await.unwrap_or_else(|e| json!({"error": e.to_string()}));
        report["id"] = json!(id);
        println!("{report}");
    }
    Ok(())
}
