//! Renders the metrics of oncesink as text, for a service that does not use `metrics` 0.24.
//!
//! ```
//! let exporter = oncesink::prometheus::Exporter::install()?;
//!
//! // In the route for `/metrics`:
//! let own_metrics = "# TYPE requests_total counter\nrequests_total 7\n".to_owned();
//! let body = own_metrics + &exporter.render();
//! # Ok::<(), Box<dyn std::error::Error>>(())
//! ```

use std::time::Duration;

use metrics_exporter_prometheus::{PrometheusBuilder, PrometheusHandle};

use crate::recorder::recorder_builder;

/// The recorder buffers each observation of a histogram until its next upkeep.
const UPKEEP_INTERVAL: Duration = Duration::from_secs(5);

/// A handle to the metrics of all consumers in this process.
#[derive(Clone, Debug)]
pub struct Exporter(PrometheusHandle);

/// Why an [`Exporter`] could not be installed.
#[derive(Debug, thiserror::Error)]
#[error("cannot record the metrics of oncesink: {0}")]
pub struct InstallError(String);

impl Exporter {
    /// Installs the global recorder of `metrics` 0.24. Call it once, before a consumer runs. Other versions of
    /// that crate have their own recorder, which is not affected.
    ///
    /// # Errors
    /// Fails if the program has already installed a recorder for that version.
    pub fn install() -> Result<Self, InstallError> {
        let installed = recorder_builder().and_then(PrometheusBuilder::install_recorder);
        let handle = installed.map_err(|error| InstallError(error.to_string()))?;

        let recorded = handle.clone();
        let upkeep = move || {
            loop {
                std::thread::sleep(UPKEEP_INTERVAL);
                recorded.run_upkeep();
            }
        };
        let thread = std::thread::Builder::new().name("oncesink-metrics".to_owned());
        thread.spawn(upkeep).map_err(|error| InstallError(error.to_string()))?;

        Ok(Self(handle))
    }

    /// Returns the metrics in the text format of Prometheus. Append them to the text of your own metrics.
    pub fn render(&self) -> String {
        self.0.render()
    }
}
